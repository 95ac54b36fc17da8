//go:build linux

package program

import (
	"bufio"
	"io"
	"net"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

func TestResetByRequest(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			if line, _ := bufio.NewReader(c).ReadString('\n'); line == "FLUSHALL\r\n" {
				io.WriteString(c, "+O")
				io.WriteString(c, "K\r\n")
			} else {
				io.WriteString(c, "-ERR unknown command\r\n")
			}
			c.Close()
		}
	}()
	s := Spec{
		Program: &config.Program{Name: "kv", Reset: config.Reset{Mode: "send", Port: "client", Send: "FLUSHALL\r\n", Expect: `^\+OK`}},
		View:    config.View{Nodes: []config.NodeView{{Name: "node-1", Listen: map[string]string{"client": l.Addr().String()}}}},
	}
	if err := Reset(t.Context(), nil, s); err != nil {
		t.Error(buildtest.Explain(err))
	}
	s.Program.Reset.Send = "FLUSH\r\n"
	buildtest.WantError(t, Reset(t.Context(), nil, s), diagnostics.ProgramReset, `the answer "-ERR unknown command\r\n" does not match ^\+OK`, `"FLUSH\r\n"`)
}
