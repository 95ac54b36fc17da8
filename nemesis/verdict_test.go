package nemesis_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/nemesis"
)

// failures records what would fail a test.
type failures struct {
	*testing.T
	text string
}

func (f *failures) Errorf(format string, args ...any) { f.text += fmt.Sprintf(format, args...) + "\n" }

// mustFail returns a testing.TB on which a schedule must report a failure that contains want before
// the test ends.
func mustFail(t *testing.T, want string) testing.TB {
	f := &failures{T: t}
	t.Cleanup(func() {
		if !strings.Contains(f.text, want) {
			t.Errorf("the schedule has failed the test with %q, want %q", f.text, want)
		}
	})
	return f
}

var brief = [2]time.Duration{1, 1}

// Faults that cannot work fail the test whether or not they are drawn.
//
//dist:nodes=3 ports=tcp
func TestPreflight(t *testing.T) {
	c := dist.Require(t)
	asked := nemesis.Who(func(context.Context) (*dist.Node, error) {
		t.Error("a round has begun")
		return c.Node(0), nil
	})
	impossible := map[string]nemesis.Fault{
		"needs 4 nodes":                 nemesis.Together(nemesis.Kill(asked), nemesis.Ring()),
		"cannot choose a minority":      nemesis.Together(nemesis.Kill(nemesis.Any), nemesis.Crash(nemesis.Minority)),
		"must be from 0 to 1":           nemesis.Lossy(30, asked),
		"only programs have failpoints": nemesis.Failpoint("beforeSave", "panic", asked),
		"has no [program.next]":         nemesis.RestartAs("next", "last", nemesis.Any),
		"is not an error number":        nemesis.DiskFail(0, nemesis.Any),
	}
	if os.Getenv("DIST_NETWORK_FAULTS") != "namespaces" || namespaces.TryShaping() != nil {
		impossible["is unsupported here"] = nemesis.Lossy(0.5, nemesis.Any)
	}
	for want, f := range impossible {
		nemesis.Run(mustFail(t, want), c, nemesis.Options{Rounds: 1}, append(slices.Repeat([]nemesis.Fault{nemesis.Kill(asked)}, 20), f)...)
	}
	if len(c.Faults()) > 0 {
		t.Errorf("faults were made: %v", c.Faults())
	}
}

//dist:nodes=1
func TestDroppedErrors(t *testing.T) {
	c := dist.Require(t)
	noLeader := nemesis.Who(func(context.Context) (*dist.Node, error) { return nil, errors.New("no leader") })
	nemesis.Run(mustFail(t, "no leader"), c, nemesis.Options{}, nemesis.Kill(noLeader))
	nemesis.Run(mustFail(t, "no progress"), c, nemesis.Options{During: func(context.Context) error { return errors.New("no progress") }}, nemesis.Nothing())

	if nemesis.Run(t, c, nemesis.Options{During: func(context.Context) error { return io.EOF }}, nemesis.Nothing()) == nil {
		t.Error("an error that the test looks at is not returned")
	}
	stuck := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	short, stop := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer stop()
	nemesis.Run(mustFail(t, "deadline exceeded"), c, nemesis.Options{Context: short, Rounds: 2, During: stuck}, nemesis.Nothing())

	short, stop = context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer stop()
	nemesis.Run(mustFail(t, "deadline exceeded"), c, nemesis.Options{Context: short, During: func(ctx context.Context) error {
		return fmt.Errorf("no answers: %w", stuck(ctx))
	}}, nemesis.Nothing())

	// A client that is cut off by the end of the schedule may return any error.
	ctx, cancel := context.WithCancel(t.Context())
	nemesis.Run(t, c, nemesis.Options{Context: ctx, During: func(context.Context) error { cancel(); return io.EOF }}, nemesis.Nothing())
	nemesis.Run(mustFail(t, "no fault was injected"), c, nemesis.Options{Context: ctx}, nemesis.Nothing())
}

// The source says nothing about a call through a variable, as it says nothing if it is missing.
//
//dist:nodes=1
func TestDroppedErrorsOfUnknownCalls(t *testing.T) {
	c, run := dist.Require(t), nemesis.Run
	ends := nemesis.Options{During: func(context.Context) error { return io.EOF }}
	run(mustFail(t, "EOF\nRun has returned this error"), c, ends, nemesis.Nothing())
	if err := run(t, c, ends, nemesis.Nothing()); !errors.Is(err, io.EOF) {
		t.Errorf("Run = %v, want the error of During", err)
	}
}

// A draw that leaves no nodes for the second fault is repeated.
//
//dist:nodes=5
func TestTwoMinorities(t *testing.T) {
	testenv.NeedExtended(t)
	c := dist.Require(t)
	nemesis.Run(t, c, nemesis.Options{Rounds: 20, Lasting: brief}, nemesis.Together(nemesis.Pause(nemesis.Minority), nemesis.Pause(nemesis.Minority)))
	if n := len(c.Faults()); n != 40 {
		t.Errorf("%d nodes were paused in 20 rounds", n)
	}
}

//dist:nodes=4 group=joiner late
//dist:nodes=3 group=member
func TestLateNodesDoNotCount(t *testing.T) {
	c := dist.Require(t)
	for want, f := range []nemesis.Fault{nemesis.Nothing(), nemesis.Kill(nemesis.Minority), nemesis.Kill(nemesis.Majority), nemesis.Halves()} {
		var plans []string
		nemesis.Run(t, c, nemesis.Options{Rounds: 10, Lasting: brief}, plan(f, &plans))
		for _, p := range plans {
			if strings.Count(p, "member") != want || strings.Contains(p, "joiner") {
				t.Errorf("%q, want %d members", p, want)
			}
		}
	}
}

// A schedule also runs in a cleanup, and only -timeout limits a recovery.
//
//dist:nodes=1
func TestNoHiddenTimeout(t *testing.T) {
	c := dist.Require(t)
	t.Cleanup(func() {
		recovered := false
		nemesis.Run(t, c, nemesis.Options{Rounds: 1, Lasting: brief, Started: func(ctx context.Context, _ *dist.Node) error {
			got, _ := ctx.Deadline()
			want, _ := t.Deadline()
			recovered = want.Sub(got).Abs() <= time.Second
			return ctx.Err()
		}}, nemesis.Kill(nemesis.Any))
		if !recovered {
			t.Error("the node was not restarted, or not given the test's time")
		}
	})
}
