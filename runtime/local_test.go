package runtime

import (
	"fmt"
	"strings"
	"testing"
)

func TestWrongPort(t *testing.T) {
	l := new(Local)
	for method, call := range map[string]func(){
		"Listen": func() { l.Listen("http") }, "ListenPacket": func() { l.ListenPacket("http") }, "ListenAddr": func() { l.ListenAddr("http") },
	} {
		text := func() (text string) {
			defer func() { text = fmt.Sprint(recover()) }()
			call()
			return ""
		}()
		if want := `dist: Local.` + method + `("http"): the test did not ask for this port`; !strings.Contains(text, want) {
			t.Errorf("%.200q, want %q", text, want)
		}
	}
}
