package external

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/runtime/diagnostics"
)

func TestMissingDaemonIsNoticedBeforeTheBuild(t *testing.T) {
	t.Chdir(t.TempDir())
	const socket = "/proc/self/cwd/docker.sock" // short, whatever TMPDIR is
	t.Setenv("DOCKER_HOST", "unix://"+socket)
	t.Setenv("DIST_ENGINE_DOCKER", "")
	t.Setenv("PATH", "") // a build fails at once
	want := func(code diagnostics.Code, text string) {
		t.Helper()
		_, err := Source{}.find(t.Context(), "docker", nil)
		if e, ok := errors.AsType[*engine.Error](err); !ok || e.Code != code || !strings.Contains(e.Err.Error(), text) {
			t.Errorf("got %v, want %s with %q", err, code, text)
		}
	}
	want(diagnostics.EngineUnavailable, "DOCKER_HOST=unix://"+socket+": there is no such socket")

	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	if err != nil {
		t.Fatal(err)
	}
	want(diagnostics.EngineMissing, "the go command is not in PATH")
	if p := missingDaemon("", []string{"missing.sock", socket}); p != nil {
		t.Errorf("with a daemon at the second socket: %v", p)
	}

	l.SetUnlinkOnClose(false)
	l.Close()
	want(diagnostics.EngineUnavailable, "nobody listens")
}

func TestDaemonSockets(t *testing.T) {
	standard := []string{"/var/run/docker.sock", "/user/docker.sock", "/run/podman/podman.sock", "/user/podman/podman.sock"}
	for name, tt := range map[string]struct {
		env      map[string]string
		settings string
		want     []string
	}{
		"nothing set":        {want: standard},
		"no context":         {settings: `{"auths":{}}`, want: standard},
		"current context":    {settings: `{"currentContext":"colima"}`},
		"broken settings":    {settings: `{`},
		"context variable":   {env: map[string]string{"DOCKER_CONTEXT": "colima"}},
		"remote host":        {env: map[string]string{"DOCKER_HOST": "ssh://builder", "CONTAINER_HOST": "unix:///p.sock"}},
		"host over contexts": {env: map[string]string{"CONTAINER_HOST": "unix:///p.sock", "DOCKER_CONTEXT": "colima"}, want: []string{"/p.sock"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("DOCKER_CONFIG", dir)
			t.Setenv("XDG_RUNTIME_DIR", "/user")
			for _, variable := range []string{"DOCKER_HOST", "CONTAINER_HOST", "DOCKER_CONTEXT"} {
				t.Setenv(variable, tt.env[variable])
			}
			if tt.settings != "" {
				if err := os.WriteFile(filepath.Join(dir, "config.json"), []byte(tt.settings), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if _, got := daemonSockets(); !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
