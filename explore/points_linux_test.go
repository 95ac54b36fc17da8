package explore_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/testenv"
)

// serveSettings rewrites a file at each start, after many other operations. Unless the rewrite is atomic, exactly
// one crash point leaves the file empty.
func serveSettings(ctx context.Context, atomic bool) error {
	name := filepath.Join(dist.Self(ctx).Dir(), "settings")
	if data, err := os.ReadFile(name); err == nil && len(data) == 0 {
		panic("the settings are empty")
	}
	for range 20 {
		os.WriteFile(name+".log", []byte("starting"), 0o600)
	}
	target := name
	if atomic {
		target += ".tmp"
	}
	err := errors.Join(os.WriteFile(target, []byte("x"), 0o600), os.Rename(target, name))
	must(dist.Self(ctx).Listen("unused"))
	return err
}

//dist:nodes=1 ports=unused
func TestSubjectWithPoints(t *testing.T) {
	mode := os.Getenv(envSubject)
	if mode == "" {
		t.Skip("another test runs this one")
	}
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		dist.Serve(t.Context(), c, serveSettings, mode == "atomic")
		t.Faults(c, explore.Only("kill", "kill-at"))
	})
}

func TestSearchVisitsCrashPoints(t *testing.T) {
	testenv.NeedExtended(t) // it takes ten trials or more
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	s, only := newSubject(t), "-test.run=^TestSubjectWithPoints$"
	const budget = 150 // ten times the most that any of ten seeds has needed
	s.match(s.find("in place", budget, only), `crash points: \d of 5 hit.*the settings are empty`)
}

func TestReplayOfCrashPoint(t *testing.T) {
	testenv.NeedExtended(t)
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	s, only := newSubject(t), "-test.run=^TestSubjectWithPoints$"
	dir := filepath.Join(s.dir, "testdata/dist/TestSubjectWithPoints")
	const plan = `{"version": 3, "seed": 1, "tries": 3, "steps": [
		{"kind": "kill", "nodes": ["all"], "for": "300ms"},
		{"then": true, "kind": "kill-at", "nodes": ["all"], "args": {"at": 1, "point": "write settings, after truncate"}}]}`
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "plan.json"), []byte(plan), 0o600)); err != nil {
		t.Fatal(err)
	}
	s.run("in place", exitFail, `the saved plan fails.*the settings are empty`, only+"/plan")
	s.run("atomic", exitPass, `adapted: crashed at the 1st operation on the crash point's file.*\nPASS`, only+"/plan", "-test.v")
}
