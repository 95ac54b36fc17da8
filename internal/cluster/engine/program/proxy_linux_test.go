package program

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"testing"

	"github.com/distkit/dist/internal/config"
)

func TestCommandsBypassProxy(t *testing.T) {
	serve := func(name string) *httptest.Server {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, name) }))
		t.Cleanup(s.Close)
		return s
	}
	e, proxy, peer := newEngine(t), serve("proxy"), serve("peer")
	for _, client := range [][]string{
		{"curl", "-s"},
		{"python3", "-c", "import sys, urllib.request as r; print(r.urlopen(sys.argv[1]).read().decode(), end='')"},
	} {
		t.Run(client[0], func(t *testing.T) {
			if _, err := exec.LookPath(client[0]); err != nil {
				t.Skip(err)
			}
			for want, own := range map[string]map[string]string{"peer": nil, "proxy": {"http_proxy": proxy.URL}} {
				s := Spec{
					Program: &config.Program{Env: own},
					Env:     append(os.Environ(), "http_proxy="+proxy.URL, "no_proxy=other.test", "NO_PROXY="),
					View: config.View{
						Nodes:  []config.NodeView{{Name: "api-1", Dir: t.TempDir()}},
						Groups: []config.GroupView{{Nodes: []config.NodeView{{Addr: map[string]string{"http": peer.Listener.Addr().String()}}}}},
					},
				}
				if out, err := Exec(t.Context(), e, s, append(client, peer.URL)); string(out.Stdout) != want || err != nil {
					t.Errorf("with env = %v, %q answers, want %q: %v %q", own, out.Stdout, want, err, out.Stderr)
				}
			}
		})
	}
}
