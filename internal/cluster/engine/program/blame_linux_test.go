package program

import (
	"net"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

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
	buildtest.WantBlame(t, err, blame.Exit)

	s.node().Listen["peer"] = stranger.Addr().String()
	_, err = Start(t.Context(), e, s)
	buildtest.WantBlame(t, err, blame.None)

	// A node with its own network cannot collide with that other process.
	f := diagnostics.Failure{
		Phase: diagnostics.PhaseHandshake, Exit: &diagnostics.Exit{Code: 1},
		Log: []string{"listen tcp " + stranger.Addr().String() + ": bind: address already in use"},
	}
	isolated := &start{Spec: s, check: &check{alone: true}}
	isolated.investigate(t.Context(), &f)
	diagnostics.Gather(t.Context(), &f)
	if len(f.Facts.Holders) > 0 {
		t.Errorf("an isolated node's address is held: %v", f.Facts.Holders)
	}
}
