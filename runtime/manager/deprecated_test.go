//go:build unix

package manager_test

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/engine/process"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/manager"
)

func TestDeprecatedNames(t *testing.T) {
	m := manager.New(process.New(), os.Environ)
	defer m.Close(context.Background())
	l, err := m.Acquire(t.Context(), request(t, requirement.Requirement{Nodes: 1}))
	if err != nil {
		t.Fatal(err)
	}
	defer release(t, m, l)
	n := l.Nodes[0]
	if m.Backend() != "process" || l.Program() != "" || !manager.Exists(n) {
		t.Errorf("Backend %q, Program %q, Exists %v", m.Backend(), l.Program(), manager.Exists(n))
	}
	if _, err := n.Call(t.Context(), "ping", manager.MethodPing, nil); err != nil {
		t.Error(err)
	}
	if err := n.Kill(); err != nil {
		t.Fatal(err)
	}
	_, err = n.Call(t.Context(), "ping", manager.MethodPing, nil)
	if _, lost := errors.AsType[*manager.LostError](err); !lost || manager.Exists(n) {
		t.Errorf("after Kill: error %v, Exists %v", err, manager.Exists(n))
	}
}

func TestDeprecatedProgram(t *testing.T) {
	m, _ := open(t, nil)
	r := request(t, requirement.Requirement{Nodes: 1, Program: "idle"})
	r.Config.Programs = map[string]*config.Program{"idle": {
		Name: "idle", Command: []string{"sh", "-c", "echo up; exec tail -f /dev/null"}, Ports: []string{"main"},
		Ready: config.Ready{Log: "up"}, Stop: config.Stop{Signal: "SIGTERM"}, Reset: config.Reset{Mode: "restart"},
	}}
	l, err := m.Acquire(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	defer release(t, m, l)
	if got := l.Program(); got != "idle" {
		t.Errorf("Program() = %q, want idle", got)
	}
}
