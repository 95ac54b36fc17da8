package program

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An expiring context reaches its deadline when the test says so.
type expiring struct {
	context.Context
	expire context.CancelFunc
	at     time.Time
}

func (c expiring) Deadline() (time.Time, bool) { return c.at, true }
func (c expiring) Value(any) any               { return nil } // or children would take the inner context's error

func (c expiring) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

// A slowDaemon uses up the time at one step, and otherwise runs containers as processes.
type slowDaemon struct {
	engine.Engine
	step   string // "prepare", "run", or "ran": Run succeeds at the last moment
	expire func()
}

func (d slowDaemon) Prepare(ctx context.Context, _ engine.Directory) error {
	if d.step == "prepare" {
		d.expire()
	}
	return ctx.Err()
}

func (d slowDaemon) Run(ctx context.Context, c engine.Command) (engine.Node, error) {
	defer d.expire()
	if d.step == "run" {
		return nil, context.DeadlineExceeded
	}
	c.Container, c.Dir = nil, "/"
	return d.Engine.Run(context.Background(), c)
}

func TestTimeoutNamesStep(t *testing.T) {
	start := func(ctx context.Context, e engine.Engine, s Spec) error {
		_, err := Start(ctx, e, s)
		return err
	}
	for _, tt := range []struct {
		step string
		do   func(context.Context, engine.Engine, Spec) error
		want string
	}{
		{"prepare", Prepare, "the daemon was slow: the time ran out while it was preparing the files of node-1"},
		{"run", Prepare, "the daemon was slow: the time ran out while it was starting /bin/sleep for node-1"},
		{"ran", Prepare, "while this command was running: /bin/sleep 1000"},
		{"ran", Reset, "while this command was running: /bin/sleep 2000"},
		{"run", start, "the daemon was slow: the time ran out while it was starting node-1"},
		{"ran", start, "the daemon was slow: it took "},
	} {
		s := spec(t, "silent", func(p *config.Program) {
			p.Init, p.Reset = [][]string{{"/bin/sleep", "1000"}}, config.Reset{Mode: "exec", Exec: []string{"/bin/sleep", "2000"}}
		})
		s.Program.Image = "kv:1"
		ctx := expiring{at: time.Now()}
		ctx.Context, ctx.expire = context.WithCancel(t.Context())
		err := tt.do(ctx, slowDaemon{newEngine(t), tt.step, ctx.expire}, s)
		buildtest.WantError(t, err, diagnostics.TimeStart, tt.want)
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v is no context.DeadlineExceeded", err)
		}
	}
}
