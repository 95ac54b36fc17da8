package workload_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

// A broker is an in-memory queue. When a consumer is closed, the broker redelivers its unacknowledged messages.
type broker struct {
	quirk string
	mu    sync.Mutex
	ready []string
	calls map[string]int
	drops int
}

// acts reports whether the broker has a quirk, which shows at the fifth call and at every tenth up to the 25th.
func (b *broker) acts(quirk string) bool {
	b.calls[quirk]++
	return b.quirk == quirk && b.calls[quirk]%10 == 5 && b.calls[quirk] <= 25
}

// A consumer is an adapter without Receive.
type consumer struct {
	*broker
	held []string
}

func (c *consumer) Enqueue(_ context.Context, message string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ready = append(c.ready, message)
	return nil
}

func (c *consumer) Dequeue(context.Context) (message string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.ready) == 0 {
		if c.acts("fails when empty") {
			return "", errors.New("busy")
		}
		return "", nil
	}
	message, c.ready = c.ready[0], c.ready[1:]
	switch {
	case c.acts("loses with an error"):
		return "", errors.New("timeout")
	case c.acts("calls a timeout a refusal"):
		return "", fmt.Errorf("%w: %v", history.ErrNotDone, context.DeadlineExceeded)
	case c.acts("loses with a refusal"):
		return "", history.ErrNotDone
	case c.acts("delays with an error"):
		c.held = append(c.held, message)
		return "", errors.New("timeout")
	}
	return message, nil
}

func (c *consumer) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drops += len(c.held)
	switch held := c.held; c.quirk {
	case "forgets what is in flight":
	case "redelivers late":
		time.AfterFunc(400*time.Millisecond, func() {
			for _, message := range held {
				c.Enqueue(context.Background(), message)
			}
		})
	default:
		c.ready = slices.Concat(held, c.ready)
	}
	return nil
}

type receiving struct{ *consumer }

func (receiving) Dequeue(context.Context) (string, error) { panic("Receive should have been used") }

func (r receiving) Receive(ctx context.Context) (string, func(context.Context) error, error) {
	message, err := r.consumer.Dequeue(ctx)
	if message == "" || r.quirk == "has no ack" {
		return message, nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held = append(r.held, message)
	return message, func(context.Context) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.acts("loses acks") || r.quirk == "cannot ack" || ctx.Err() == context.Canceled {
			return errors.New("timeout")
		}
		if r.held = nil; r.acts("loses answers to acks") {
			return errors.New("timeout")
		}
		if r.acts("ignores acks") {
			r.ready = append(r.ready, message)
		}
		return nil
	}, nil
}

// A classifier is a judge that also records the classification of the last failure.
type classifier struct {
	*judge
	finding.Finding
}

func (c *classifier) Errorf(format string, args ...any) {
	c.Finding = finding.Classify(0, args...)
	c.judge.Errorf(format, args...)
}

func TestQueueDoubts(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, test := range []struct {
		quirk     string
		receive   bool
		guarantee workload.Guarantee
		excused   int
		kind      finding.Kind
		want      []string
	}{
		{"loses with an error", false, workload.ExactlyOnceOrdered, 3, 0, nil},
		{"calls a timeout a refusal", false, workload.AtLeastOnce, 0, finding.Unusable, []string{"not checked: the adapter wrapped history.ErrNotDone", "deadline exceeded"}},
		{"loses with a refusal", false, workload.AtLeastOnce, 0, finding.Violation, []string{"lost message (3 found)", "ErrNotDone"}},
		{"loses with an error", true, workload.ExactlyOnce, 0, finding.Violation, []string{"lost message (3 found)"}},
		{"delays with an error", true, workload.ExactlyOnceOrdered, 0, 0, nil},
		{"redelivers late", true, workload.AtLeastOnce, 0, 0, nil},
		{"forgets what is in flight", true, workload.AtLeastOnce, 0, finding.Violation, []string{"lost message", "dropped without an ack"}},
		{"forgets what is in flight", true, workload.AtLeastOnceOrdered, 0, 0, nil},
		{"loses acks", true, workload.ExactlyOnceOrdered, 0, 0, nil},
		{"loses answers to acks", true, workload.ExactlyOnceOrdered, 0, 0, nil},
		{"ignores acks", true, workload.ExactlyOnce, 0, finding.Violation, []string{"duplicated message"}},
		{"cannot ack", true, workload.AtLeastOnce, 0, finding.Unusable, []string{"calls of ack returned an error"}},
		{"has no ack", true, workload.AtLeastOnce, 0, finding.Unusable, []string{"a nil ack"}},
	} {
		t.Run(fmt.Sprint(test.quirk, " ", test.receive, " ", test.guarantee), func(t *testing.T) {
			t.Parallel()
			c, j := dist.Require(t, dist.Nodes(1)), &classifier{judge: &judge{TB: t}}
			b := &broker{quirk: test.quirk, calls: make(map[string]int)}
			var opts []workload.Option
			switch {
			case test.quirk == "redelivers late": // later than five timeouts
				opts = append(opts, workload.Timeout(60*time.Millisecond))
			case test.want != nil || test.excused > 0: // the drain waits in vain
				opts = append(opts, workload.Liveness(500*time.Millisecond))
			}
			w := workload.Queue(j, c, test.guarantee, func(*dist.Node) (workload.QueueClient, error) {
				if test.receive {
					return receiving{&consumer{broker: b}}, nil
				}
				return &consumer{broker: b}, nil
			}, opts...)
			excused := func() (n int) {
				for _, use := range scope.Of(t).Tally.Counts().Excuses {
					if use.Name == excuse.UnansweredDequeue.Name {
						n += use.Count
					}
				}
				return n
			}
			before := excused() // with -count, tests of one name share their tally
			w.Await(600)(t.Context())
			w.Check()
			if j.want(test.want...); j.Kind != test.kind {
				t.Errorf("the failure is of kind %d, want %d", j.Kind, test.kind)
			}
			if n := excused() - before; n != test.excused || n > 0 && !strings.Contains(j.logs.String(), excuse.UnansweredDequeue.Line(n)) {
				t.Errorf("%d messages were excused, want %d, and a line in the log", n, test.excused)
			}
			if test.quirk == "redelivers late" && b.drops == 0 {
				t.Error("no message was dropped")
			}
		})
	}
}

// A standby refuses everything, with plain errors.
type standby struct{}

func (standby) Enqueue(context.Context, string) error   { return errors.New("not the primary") }
func (standby) Dequeue(context.Context) (string, error) { return "", errors.New("not the primary") }

//dist:nodes=3
func TestStandbysExcuseNoBacklog(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c, j, b := dist.Require(t), &judge{TB: t}, &broker{calls: make(map[string]int)}
	w := workload.Queue(j, c, workload.AtLeastOnce, func(n *dist.Node) (workload.QueueClient, error) {
		if n.Index() > 0 {
			return standby{}, nil
		}
		return &consumer{broker: b}, nil
	}, short)
	w.Await(1000)(t.Context())
	b.mu.Lock()
	b.ready = nil
	b.mu.Unlock()
	w.Check()
	j.want("message") // lost, or missing and not checked
}

//dist:nodes=1
func TestDrainMakesNoExcuses(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c, j, b := dist.Require(t), &classifier{judge: &judge{TB: t}}, &broker{calls: make(map[string]int)}
	dial := func(*dist.Node) (workload.QueueClient, error) { return &consumer{broker: b}, nil }
	w := workload.Queue(j, c, workload.AtLeastOnce, dial, workload.Clients(1), short)
	w.Await(600)(t.Context())
	b.mu.Lock()
	b.ready, b.quirk = b.ready[1:], "fails when empty"
	clear(b.calls)
	b.mu.Unlock()
	w.Check()
	j.want("message") // missing and not checked, or lost if a slow drain has met no error
	if j.Kind < finding.Unusable {
		t.Errorf("the failure is of kind %d, which a search forgives", j.Kind)
	}
}

type otherReceive struct{ adapter }

func (otherReceive) Receive(context.Context) (string, func() error, error) { return "", nil, nil }

//dist:nodes=1
func TestReceiveSignature(t *testing.T) {
	t.Parallel()
	c, j := dist.Require(t), &judge{TB: t}
	a := otherReceive{adapter{primary: c.Node(0)}}
	set(t, c, a).Check()
	queue(workload.AtLeastOnce)(j, c, a).Check()
	j.want("method Receive of", "must be a func(context.Context) (string, func(context.Context) error, error)")
}
