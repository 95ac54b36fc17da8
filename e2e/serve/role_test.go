//go:build linux

package serve

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/nemesis"
)

func always(context.Context, *dist.Node) (bool, error) { return true, nil }

//dist:nodes=2
func TestWaitLeavesOutANodeThatClaimsTheRole(t *testing.T) {
	c := dist.Require(t)
	if got := c.Role("leader", always).Wait(t.Context(), c.Node(0)); got != c.Node(1) {
		t.Errorf("Wait = %s, want node-2", got.Name())
	}
}

//dist:nodes=2 late=1 ports=greet
func TestNemesisWaitsForTheHolderAndKeepsItsSettings(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, greet)
	n := c.Node(1)
	n.Start(ctx, dist.Env("GREETING=hello"))
	const election = 3 // the winner says no this often, so the first Find fails
	var asked atomic.Int32
	leader := c.Role("leader", func(_ context.Context, candidate *dist.Node) (bool, error) {
		return candidate == n && asked.Add(1) > election, nil
	})
	atOnce := func(context.Context) error { return nil }
	if err := nemesis.Run(t, c, nemesis.Options{Rounds: 1, During: atOnce, After: atOnce}, nemesis.Kill(nemesis.Who(leader.Find))); err != nil {
		t.Fatal(err)
	}
	wantGreeting(t, n, "hello++")
	wantGreeting(t, c.Node(0), "+")
}

//dist:group=a nodes=1
//dist:group=b nodes=1
func TestHoldsRoles(t *testing.T) {
	if os.Getenv(envSubject) != "roles" {
		t.Skip("TestEachNewHolderIsRecorded runs this one")
	}
	c, ctx := dist.Require(t), t.Context()
	leader := c.Group("a").Role("leader", always)
	leader.Wait(ctx)
	c.Group("b").Role("leader", always).Wait(ctx)
	leader.Wait(ctx).Restart(ctx)
	leader.Wait(ctx)
}

func TestEachNewHolderIsRecorded(t *testing.T) {
	t.Parallel()
	cmd, dir := subject(t, "roles"), t.TempDir()
	cmd.Args = append(cmd.Args, "-test.run=^TestHoldsRoles$")
	cmd.Env = append(cmd.Env, "DIST_ARTIFACTS_KEEP=always", "DIST_ARTIFACTS_DIR="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*", "events.jsonl"))
	if len(files) != 1 {
		t.Fatalf("the run has recorded %q, want one file", files)
	}
	record, err := events.Open(files[0])
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range record.Events {
		if e.Kind == events.Role {
			got = append(got, e.Text)
		}
	}
	want := []string{"a-1 is the leader of a", "b-1 is the leader of b", "a-1 is the leader of a"}
	if !slices.Equal(got, want) {
		t.Errorf("the events say %q, want %q", got, want)
	}
}
