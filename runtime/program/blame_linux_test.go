package program

import (
	"errors"
	"net"
	"testing"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/blame"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
)

func wantBlame(t *testing.T, err error, want blame.Blame) {
	t.Helper()
	e, ok := errors.AsType[*engine.Error](err)
	if !ok {
		t.Fatalf("got %v, want an *engine.Error", err)
	}
	if d := diagnostics.Diagnose(e.Failure); blame.Of(d) != want {
		t.Errorf("the blame is %q, want %q:\n%v", blame.Of(d), want, d)
	}
}

// The log names no address, and ready does not use the port.
func TestStrangerIsLookedFor(t *testing.T) {
	e := newEngine(t)
	s := spec(t, "", func(p *config.Program) {
		p.Command = []string{"sh", "-c", "echo bind: Address already in use; exit 1"}
		p.Ready.Log = "^ready"
	})
	stranger, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()

	clear(s.node().Listen) // another test could take a free port
	s.Program.Args = nil
	_, err = Start(t.Context(), e, s)
	wantBlame(t, err, blame.Exit)

	s.node().Listen["peer"] = stranger.Addr().String()
	_, err = Start(t.Context(), e, s)
	wantBlame(t, err, blame.None)
}
