package explore

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/nemesis"
)

// serveMishaps serves a handler that goes wrong as the path says.
func serveMishaps(ctx context.Context) error {
	slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, nil)))
	self := dist.Self(ctx)
	ln, err := self.Listen("http")
	if err != nil {
		return err
	}
	wrongGroup := make(chan string)
	go http.Serve(ln, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; path {
		case "/nil":
			r.Response.Body.Close()
		case "/other-nil":
			r.TLS.ServerName = path
		case "/abort":
			panic(http.ErrAbortHandler)
		case "/deliberate":
			panic("not today")
		case "/handler":
			dist.Self(r.Context())
		case "/goroutine":
			go self.Group(path)
		case "/served":
			wrongGroup <- path
		}
		<-ctx.Done()
	}))
	select {
	case name := <-wrongGroup:
		self.Group(name)
	case <-ctx.Done():
	}
	return nil
}

// provoke sends a request for each path to serveMishaps, and returns the last error.
func provoke(t *T, n *dist.Node, paths ...string) (err error) {
	n.Serve(t.Context(), serveMishaps)
	for _, path := range paths {
		_, err = http.Post("http://"+n.Addr("http")+path, "", nil)
	}
	return err
}

func addrOfPort(ctx context.Context, port string) (string, error) {
	return dist.Self(ctx).Addr(port), nil
}

//dist:nodes=1 ports=http
func TestMisuseIsNoFinding(t *testing.T) {
	// inClient runs f in a client that has been served, and returns when it is over.
	inClient := func(t *T, f func(context.Context)) {
		h, done := history.New[int, int](t), make(chan struct{})
		h.Write(1, func() (int, error) { return 1, nil })
		h.Clients(1, func(ctx context.Context, _ *history.Client[int, int]) {
			select {
			case <-done:
				<-ctx.Done()
			default:
				defer close(done)
				f(ctx)
			}
		})
		<-done
		h.Stop()
	}
	for name, body := range map[string]func(*T, *dist.Cluster){
		"group":      func(t *T, c *dist.Cluster) { c.Group("api") }, //dist:ignore nosuchgroup this is the mistake under test
		"index":      func(t *T, c *dist.Cluster) { c.Node(c.Size()) },
		"nil node":   func(t *T, c *dist.Cluster) { (*dist.Node)(nil).Kill() },
		"Undo":       func(t *T, c *dist.Cluster) { Undo(t.Context(), nil) },
		"Eventually": func(t *T, c *dist.Cluster) { dist.Eventually(t, time.Minute, func(testing.TB) { c.Node(c.Size()) }) },
		"client":     func(t *T, c *dist.Cluster) { inClient(t, func(context.Context) { c.Node(c.Size()) }) },
		"ignored call": func(t *T, c *dist.Cluster) {
			inClient(t, func(ctx context.Context) { dist.Call(ctx, c.Node(0), addrOfPort, "htp") })
		},
		"call": func(t *T, c *dist.Cluster) {
			t.Fatal(dist.Call(t.Context(), c.Node(0), addrOfPort, "htp"))
		},
		"only text": func(t *T, c *dist.Cluster) {
			_, err := c.Node(0).WaitLog(t.Context(), "(")
			t.Fatal(err.Error())
		},
		"schedule": func(t *T, c *dist.Cluster) {
			nemesis.Run(t, c, nemesis.Options{Rounds: 1}, nemesis.Pause(nemesis.Minority))
		},
		"handler":   func(t *T, c *dist.Cluster) { t.Fatal(provoke(t, c.Node(0), "/handler")) },
		"goroutine": func(t *T, c *dist.Cluster) { t.Fatal(provoke(t, c.Node(0), "/goroutine")) },
		"served":    func(t *T, c *dist.Cluster) { t.Fatal(provoke(t, c.Node(0), "/served")) },
	} {
		o := tryOnce(t, func(t *T) { body(t, dist.Require(t)) })
		named := strings.Contains(o.Failure.Text, "misuse of dist") || o.Failure.Signature == finding.MisuseOnNode
		if o.Verdict != judge.Unusable || !named {
			t.Errorf("%s: got %v, want a misuse; the log:\n%s", name, o.Verdict, o.Log)
		}
	}
	wantOutcome(t, tryOnce(t, func(t *T) { dist.Eventually(t, time.Minute, func(testing.TB) { panic("its own") }) }), judge.Failed, "the trial panicked")
}

//dist:nodes=1 ports=http
func TestRecoveredPanics(t *testing.T) {
	try := func(known finding.Set, want judge.Verdict, paths ...string) finding.Identity {
		t.Helper()
		o := runTrial(t.Context(), t, trial.Spec{Name: "trial", Discard: true, Known: known}, func(t *T) {
			n := dist.Require(t).Node(0)
			provoke(t, n, paths...)
			n.Restart(t.Context())
		})
		wantOutcome(t, o, want, "")
		return o.Failure.Identity
	}
	try(nil, judge.Passed, "/abort", "/deliberate")
	id := try(nil, judge.Failed, "/deliberate", "/nil")
	// Saved plans keep this.
	const signature = "a handler panicked: panic runtime error invalid memory address or nil pointer dereference, in serveMishaps"
	if id.Signature != signature || !slices.Equal(id.Code, []string{`case "/nil": … r.Response.Body.Close()`}) {
		t.Errorf("the identity is %q", id)
	}
	try(finding.Set{id}, judge.Known, "/nil")
	try(finding.Set{id}, judge.Failed, "/nil", "/other-nil")
}

func TestCheckerPanics(t *testing.T) {
	type queue = history.History[string, string]
	step := func(q, push string) (string, string) {
		if push != "" {
			return q + push, ""
		}
		return q[1:], q[:1]
	}
	linearizable := func(_ *T, h *queue) { history.Linearizable(h, nil, step) }
	panics := func(string) string { panic("oops") }
	for name, test := range map[string]struct {
		popped  string // after a and b were pushed
		check   func(*T, *queue)
		verdict judge.Verdict
		text    string
	}{
		"valid":     {"ab", linearizable, judge.Passed, ""},
		"invalid":   {"ba", linearizable, judge.Failed, "not linearizable"},
		"undefined": {"abb", linearizable, judge.Unusable, `the state "" with the input ""`},
		"key":       {"ab", func(_ *T, h *queue) { history.Linearizable(h, panics, step) }, judge.Unusable, "oops"},
		"InOrder":   {"ab", func(_ *T, h *queue) { history.InOrder(h, nil, panics) }, judge.Unusable, "oops"},
		"Kept":      {"", func(_ *T, h *queue) { history.Kept(h, func(string) bool { panic("oops") }) }, judge.Unusable, "oops"},
		"Agree": {"", func(t *T, _ *queue) {
			history.Agree(t, time.Minute, []*dist.Node{{}, {}}, func(context.Context, *dist.Node) (int, int, error) { panic("oops") })
		}, judge.Unusable, "oops"},
		"slice as state": {"ab", func(_ *T, h *queue) {
			history.Linearizable(h, nil, func(any, string) (any, string) { return []int{}, "" })
		}, judge.Unusable, "uncomparable"},
		"Fatal": {"ab", func(t *T, h *queue) {
			history.Linearizable(h, nil, func(q, push string) (string, string) {
				if q == "ab" {
					t.Fatal("too long")
				}
				return step(q, push)
			})
		}, judge.Failed, "too long"},
	} {
		o := tryOnce(t, func(t *T) {
			h := history.New[string, string](t)
			for _, push := range "ab" {
				h.Write(string(push), func() (string, error) { return "", nil })
			}
			for _, popped := range test.popped {
				h.Write("", func() (string, error) { return string(popped), nil })
			}
			h.Stop()
			test.check(t, h)
		})
		if o.Verdict != test.verdict || !strings.Contains(o.Failure.Text, test.text) {
			t.Errorf("%s: got %v, want %v with %q; the log:\n%s", name, o.Verdict, test.verdict, test.text, o.Log)
		}
	}
}
