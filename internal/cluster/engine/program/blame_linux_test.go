package program

import (
	"errors"
	"net"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/runtime/diagnostics"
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

func TestBlameOfBuild(t *testing.T) {
	b := &build{p: &config.Program{Name: "kv"}, o: &Options{}}
	for output, want := range map[string]blame.Blame{
		"main.go:3:15: undefined: missing":                                       blame.Build,
		`main.go:3:2: "permission denied" (untyped string constant) is not used`: blame.Build,
		"main.go:3:8: no required module provides package example.com/nowhere":   blame.Build,
		"main.go:3:8: module lookup disabled by GOPROXY=off":                     blame.None,
		"main.go:3:10: fatal error: rocksdb/c.h: No such file or directory":      blame.None,
		"package example.com/kv: build constraints exclude all Go files in /kv":  blame.None,
		"example.com/kv: /go/pkg/tool/compile: signal: killed":                   blame.None,
		"": blame.None,
	} {
		wantBlame(t, b.compileError(lines([]byte(output)), errors.New("exit status 1")), want)
	}

	ownCache(t)
	p := &config.Program{Name: "kv", Package: "."}
	dir := module(t, map[string]string{"go.mod": "module example.com/kv\n", "main.go": "package main\n\nfunc main() { missing() }\n"})
	_, err := Build(t.Context(), p, Options{Dir: dir})
	wantError(t, err, diagnostics.ProgramBuild, "undefined: missing")
	wantBlame(t, err, blame.Build)
	_, err = Build(t.Context(), p, Options{Dir: dir, Env: []string{"PATH="}})
	wantBlame(t, err, blame.None)
}
