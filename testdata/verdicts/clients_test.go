// Package verdicts has tests whose verdict must be the same in a simulation and on real processes, with either backend. Packages e2e
// and e2e/simulation run them.
package verdicts

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

const (
	short    = 150 * time.Millisecond // the timeout of a client
	slow     = 3 * short              // a delay that exceeds it
	watchdog = 2 * time.Second        // after which a client without a timeout counts as hung
)

// A Client connects to a server, and may then send it a request.
type Client struct {
	DialTimeout, ReadTimeout time.Duration // 0: none
	Retries                  int           // after a failed dial
	OnlyConnects             bool          // as a health check of TCP does
	Grace                    time.Duration // added to the watchdog
}

// An Outcome is how the work of a Client has ended.
type Outcome string

const (
	served       Outcome = "served"
	dialFailed   Outcome = "the dial has failed"
	dialTimedOut Outcome = "the dial has timed out"
	readFailed   Outcome = "the request has failed"
	readTimedOut Outcome = "the request has timed out"
	hung         Outcome = "hung"
)

func (c Client) run(ctx context.Context, addr string) Outcome {
	ctx, cancel := context.WithTimeout(ctx, watchdog+c.Grace+time.Duration(c.Retries+1)*c.DialTimeout+c.ReadTimeout)
	defer cancel()
	outcomeOf := func(err error, failed, timedOut Outcome) Outcome {
		if deadline, _ := ctx.Deadline(); !time.Now().Before(deadline) {
			return hung
		}
		if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
			return timedOut
		}
		return failed
	}
	dialer := net.Dialer{Timeout: c.DialTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	for try := 0; err != nil && try < c.Retries; try++ {
		conn, err = dialer.DialContext(ctx, "tcp", addr)
	}
	if err != nil {
		return outcomeOf(err, dialFailed, dialTimedOut)
	}
	defer conn.Close()
	if c.OnlyConnects {
		return served
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if c.ReadTimeout > 0 {
		conn.SetDeadline(time.Now().Add(c.ReadTimeout))
	}
	if _, err = conn.Write([]byte("?")); err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	if err != nil {
		return outcomeOf(err, readFailed, readTimedOut)
	}
	return served
}

// A Batch is some clients of one server.
type Batch struct {
	Addr    string
	Clients []Client
}

func runBatch(ctx context.Context, b Batch) ([]Outcome, error) {
	outcomes := make([]Outcome, len(b.Clients))
	var wg sync.WaitGroup
	for i, c := range b.Clients {
		wg.Go(func() { outcomes[i] = c.run(ctx, b.Addr) })
	}
	wg.Wait()
	return outcomes, nil
}

func echo(ctx context.Context) error {
	l, err := dist.Self(ctx).Listen("echo")
	for err == nil {
		var conn net.Conn
		if conn, err = l.Accept(); err == nil {
			go func() {
				defer conn.Close()
				io.Copy(conn, conn)
			}()
		}
	}
	return err
}

// A model says how a network treats a client.
type model func(Client) Outcome

func unless(timeout time.Duration, timedOut, otherwise Outcome) Outcome {
	if timeout > 0 {
		return timedOut
	}
	return otherwise
}

func open(Client) Outcome     { return served }
func refused(Client) Outcome  { return dialFailed }
func silent(c Client) Outcome { return unless(c.DialTimeout, dialTimedOut, hung) }

func mute(c Client) Outcome {
	if c.OnlyConnects {
		return served
	}
	return unless(c.ReadTimeout, readTimedOut, hung)
}

func late(c Client) Outcome {
	if c.DialTimeout > 0 || c.OnlyConnects {
		return unless(c.DialTimeout, dialTimedOut, served)
	}
	return unless(c.ReadTimeout, readTimedOut, served)
}

// A scene has a server, a node that dials it, and one that has nothing to do with either.
type scene struct {
	*testing.T
	c                     *dist.Cluster
	server, caller, third *dist.Node
}

func (s scene) there() *dist.Link { return s.c.Link(s.caller, s.server) }
func (s scene) back() *dist.Link  { return s.c.Link(s.server, s.caller) }
func (s scene) own() *dist.Link   { return s.c.Client().Link(s.server) }

// These are the features that the backend "namespaces" may lack.
const (
	shaping = "shaping"
	moving  = "moving"
)

var situations = []struct {
	name           string
	inject         func(scene)
	ofNode, ofTest model
	needs          string
}{
	{"isolate", func(s scene) { s.c.Isolate(s.server) }, silent, open, ""},
	{"isolate another", func(s scene) { s.c.Isolate(s.third) }, open, open, ""},
	{"cut", func(s scene) { s.there().Cut() }, silent, open, ""},
	{"cut back", func(s scene) { s.back().Cut() }, silent, open, ""},
	{"sever", func(s scene) { s.there().Both().Sever() }, silent, open, ""},
	{"healed", func(s scene) { s.c.Isolate(s.server); s.c.Heal(); s.there().Reset() }, open, open, ""},
	{"brief delay", func(s scene) { s.there().Delay(time.Millisecond, time.Millisecond) }, open, open, shaping},
	{"delay", func(s scene) { s.there().Delay(slow, 0) }, late, open, shaping},
	{"delay back", func(s scene) { s.back().Delay(slow, 0) }, late, open, shaping},
	{"bandwidth", func(s scene) { s.there().Bandwidth(1 << 20) }, open, open, shaping},
	{"cut the test", func(s scene) { s.own().Cut() }, open, silent, ""},
	{"sever the test", func(s scene) { s.own().Sever() }, open, silent, ""},
	{"cut its replies", func(s scene) { s.own().Replies().Cut() }, open, mute, ""},
	{"delay the test", func(s scene) { s.own().Delay(slow, 0) }, open, late, ""},
	{"kill", func(s scene) { s.server.Kill() }, refused, refused, ""},
	{"stop", func(s scene) { s.server.Stop(s.Context()) }, refused, refused, ""},
	{"restart", func(s scene) { s.server.Kill(); s.server.Restart(s.Context()) }, open, open, ""},
	{"move", func(s scene) { s.server.Move(); s.server.Start(s.Context()) }, refused, refused, moving},
	{"pause", func(s scene) { s.server.Pause() }, mute, mute, ""},
	{"kill behind a cut", func(s scene) { s.c.Isolate(s.server); s.server.Kill() }, silent, refused, ""},
	{"kill beside a cut", func(s scene) { s.server.Kill(); s.c.Isolate(s.third) }, refused, refused, ""},
	{"kill behind the test's cut", func(s scene) { s.server.Kill(); s.own().Cut() }, refused, silent, ""},
	{"restart behind a cut", func(s scene) { s.there().Cut(); s.server.Kill(); s.server.Restart(s.Context()) }, silent, open, ""},
}

func drawClients(r *rand.Rand) []Client {
	clients := make([]Client, 8)
	for i := range clients {
		timeout := func(bit int) time.Duration { return short * time.Duration(i>>bit&1) } // so that each combination occurs
		clients[i] = Client{DialTimeout: timeout(0), ReadTimeout: timeout(1), OnlyConnects: i>>2&1 == 1, Retries: r.IntN(3)}
	}
	return clients
}

// withMoreTime returns the client with a longer limit in place of the one that it has met. ok is false if it has met none.
func (c Client) withMoreTime(got Outcome) (_ Client, ok bool) {
	switch got {
	case dialTimedOut:
		c.DialTimeout *= 2
	case readTimedOut:
		c.ReadTimeout *= 2
	case hung:
		c.Grace += watchdog
	default:
		return c, false
	}
	return c, true
}

// expect checks clients against a model. A busy machine can make any of them time out, so those that differ get further tries.
func (s scene) expect(who string, want model, clients []Client, run func([]Client) []Outcome) {
	const tries = 8
	for try := 1; len(clients) > 0; try++ {
		var wrong []Client
		for i, got := range run(clients) {
			c := clients[i]
			if next, isLate := c.withMoreTime(got); got != want(c) && isLate && try < tries {
				wrong = append(wrong, next)
			} else if got != want(c) {
				s.Errorf("%+v of %s: %s, want: %s", c, who, got, want(c))
			}
		}
		clients = wrong
	}
}

//dist:nodes=3 ports=echo
func TestClients(t *testing.T) {
	for i, situation := range situations {
		t.Run(situation.name, func(t *testing.T) {
			t.Parallel()
			if os.Getenv("DIST_NETWORK_FAULTS") == "namespaces" && (situation.needs == moving || situation.needs == shaping && namespaces.TryShaping() != nil) {
				t.Log("this backend lacks the fault")
				return
			}
			c := dist.Require(t)
			c.Serve(t.Context(), echo)
			s := scene{t, c, c.Node(0), c.Node(1), c.Node(2)}
			addr, clients := s.server.Addr("echo"), drawClients(rand.New(rand.NewPCG(1, uint64(i))))
			situation.inject(s)
			var wg sync.WaitGroup
			wg.Go(func() {
				s.expect("a node", situation.ofNode, clients, func(clients []Client) []Outcome {
					outcomes, err := dist.Call(t.Context(), s.caller, runBatch, Batch{addr, clients})
					if err != nil {
						t.Error(err)
					}
					return outcomes
				})
			})
			s.expect("the test", situation.ofTest, clients, func(clients []Client) []Outcome {
				outcomes, _ := runBatch(t.Context(), Batch{addr, clients})
				return outcomes
			})
			wg.Wait()
			// Some of the faults are in nobody's way. This one is, so that the test has no gap.
			c.Client().Link(s.third).Cut()
			dist.Eventually(t, time.Minute, func(attempt testing.TB) {
				Client{DialTimeout: slow}.run(t.Context(), s.third.Addr("echo"))
				if faults := c.Faults(); faults[len(faults)-1].Hits == 0 {
					attempt.Error("the cut has not hit the dial")
				}
			})
		})
	}
}

func dialPatiently(ctx context.Context, addr string) error {
	dist.Emit(ctx, "dialing")
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return conn.Close()
}

// A dial that waits at a cut gets through after the heal.
//
//dist:nodes=2 ports=echo
func TestDialOutlastsCut(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, echo)
	c.Isolate(c.Node(0))
	done := make(chan error, 1)
	go func() { done <- dist.Do(ctx, c.Node(1).Try(), dialPatiently, c.Node(0).Addr("echo")) }()
	for range dist.Events[string](ctx, c.Node(1)) {
		break
	}
	select {
	case err := <-done:
		t.Fatalf("the dial has returned %v during the cut", err)
	case <-time.After(short):
	}
	c.Heal()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
