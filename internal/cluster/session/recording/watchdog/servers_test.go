package watchdog

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
)

func TestAdviseServer(t *testing.T) {
	if text := adviseServer(string(stack.All())); text != "" {
		t.Errorf("advice for nobody: %s", text)
	}
	asked, release := make(chan bool), make(chan bool)
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		asked <- true
		<-release
	}))
	go http.Get(s.URL)
	<-asked
	closed := make(chan bool)
	go func() { s.Close(); close(closed) }()
	text := ""
	for end := time.Now().Add(time.Minute); text == "" && time.Now().Before(end); {
		text = adviseServer(string(stack.All()))
	}
	if !strings.Contains(text, "Close of an httptest.Server") || !strings.Contains(text, "with t.Cleanup before dist.Require") {
		t.Errorf("%q", text)
	}
	close(release)
	<-closed
}
