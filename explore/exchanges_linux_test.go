package explore_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
)

// A shop is the cluster of these tests, and the scenario of a sweep.
type shop struct {
	*result
	group    *dist.Cluster
	counters string // see serveOrders
	request  func(context.Context, *dist.Node, string) error
	check    func(context.Context, string, []error) error
}

func newShop(t *testing.T, c *dist.Cluster, handler string) *shop {
	s := &shop{result: &result{TB: t}, group: c.Group("api")}
	c.Group("db").Serve(t.Context(), serveCounters)
	s.group.Serve(t.Context(), serveOrders)
	t.Cleanup(counterClient.CloseIdleConnections)
	s.request = func(ctx context.Context, n *dist.Node, id string) error {
		_, err := postFor(ctx, "http://"+n.Addr("http")+"/"+handler+"/"+id, s.counters)
		return err
	}
	s.check = func(ctx context.Context, id string, _ []error) error {
		n, err := postFor(ctx, "http://"+c.Group("db").Addrs("http")[0]+"/get/"+id, "")
		if err == nil && n != 1 {
			err = fmt.Errorf("%s counts %d", id, n)
		}
		return err
	}
	return s
}

func (s *shop) sweep(opts ...explore.Option) *result {
	s.errors, s.logs = nil, nil
	explore.Exchanges(s.result, s.group, s.request, s.check, opts...)
	return s.result
}

func (r *result) wantLog(text string) {
	r.Helper()
	if log := strings.Join(r.logs, "\n"); !strings.Contains(log, text) {
		r.TB.Errorf("the log lacks %q:\n%s", text, log)
	}
}

func anything(ctx context.Context, _ string, _ []error) error { return ctx.Err() }

// The exact lists of failing ways show which requests the server received in each way.
//
//dist:nodes=1 group=db ports=http,https
//dist:nodes=2 group=api ports=http
func TestExchanges(t *testing.T) {
	testenv.NeedExtended(t)
	t.Setenv("DIST_EXCHANGE", "all")
	c := dist.Require(t)
	const repeated = `fails: lost-reply, kill, held, eof, late, reply-outage\n`
	for handler, want := range map[string][]string{
		"idempotent":   nil,
		"gives-up":     nil,
		"blind":        {`^explore: exchange 1 \(POST /blind/<id>\).*client → api-1.*fails: lost-reply, kill, eof, late\n.*/add/<id> +` + repeated + `call 1 to api-1: .*\ncall 2 to api-2: ok\nreplay: `},
		"large":        {`/add/<id> +` + repeated},
		"encrypted":    {`bytes of TLS +` + repeated},
		"careless":     {`counts 0.*\n>  2 .*/set/<id> +fails: outage, repeated-error, refused\ncall 1 to api-1: ok`},
		"checks-first": {`/get/<id>\n>  3 .*fails: held, late\n`},
		"two-bugs":     {`counts 2`, `counts 0`},
		"crashes":      {`exchange 2 .*api-1 exited .*nil pointer`},
	} {
		t.Run(handler, func(t *testing.T) { newShop(t, c, handler).sweep().want(want...) })
	}
}

//dist:nodes=1 group=db ports=http,https
//dist:nodes=2 group=api ports=http
func TestExchangesReplay(t *testing.T) {
	c, name := dist.Require(t), ""
	t.Run("sweep", func(t *testing.T) {
		r := newShop(t, c, "checks-first").sweep(explore.Only("held"))
		r.want(`DIST_EXCHANGE=`)
		name = regexp.MustCompile(`DIST_EXCHANGE=(\S+)`).FindStringSubmatch(r.String())[1]
	})
	for _, test := range [][3]string{
		{name, "checks-first", `>  3 .*fails: held\n`},
		{name, "idempotent", `no longer has the exchange`},
		{"held:3", "idempotent", `names no exchange`},
	} {
		t.Run("replay", func(t *testing.T) {
			t.Setenv("DIST_EXCHANGE", test[0])
			newShop(t, c, test[1]).sweep().want(test[2])
		})
	}
}

//dist:nodes=1 group=db ports=http,https
//dist:nodes=1 group=api ports=http
func TestExchangesLiveness(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	s := newShop(t, c, "locks")
	s.check = anything
	s.sweep(explore.Only("lost-reply")).want(`the request still fails .*locked.*pass explore.Lease`)
	s.wantLog("1 not tried")
	s.sweep(explore.Only("lost-reply"), explore.AllowErrors()).want()
	newShop(t, c, "poisoned").sweep(explore.Only("lost-reply")).want(`exchange 2 .*the next request, with a new id and no fault, fails`)
}

//dist:nodes=1 group=db ports=http,https
//dist:nodes=1 group=api ports=http
func TestExchangesInBackground(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	s := newShop(t, dist.Require(t), "background")
	once := s.check
	s.check = func(ctx context.Context, id string, calls []error) error {
		err := once(ctx, id, calls)
		for err != nil && strings.HasSuffix(err.Error(), "counts 0") { // until ctx ends
			err = once(ctx, id, calls)
		}
		return err
	}
	s.sweep(explore.Only("lost-reply")).want(`/add/<id> +fails: lost-reply`)
}

//dist:nodes=1 group=db ports=http,https
//dist:nodes=2 group=api ports=http
func TestExchangesWithoutEvidence(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	//dist:ignore outsideserver the sweep has to notice it
	stub := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "0") }))
	defer stub.Close()
	for _, test := range []struct {
		handler, want string
		change        func(*shop)
	}{
		{"changes", `not checked: exchange 2 \(POST /get/<id>\)`, func(s *shop) {
			s.check = func(ctx context.Context, _ string, calls []error) error {
				if len(calls) == 1 { // nothing has been broken
					return nil
				}
				return s.group.Do(ctx, change)
			}
		}},
		{"idle", `fails without any fault, in run 1: [a-z][a-z0-9]{11} counts 0`, func(*shop) {}},
		{"idle", `dials nothing`, func(s *shop) { s.check = anything }},
		{"blind", `dials nothing.*also dials ` + stub.Listener.Addr().String(), func(s *shop) { s.check, s.counters = anything, stub.URL }},
		{"blind", `several groups`, func(s *shop) { s.group = c }},
		{"blind", `is nil`, func(s *shop) { s.check = nil }},
		{"blind", `-timeout is about to expire`, func(s *shop) { s.deadline = time.Now() }},
		{"blind", `check panicked`, func(s *shop) { s.check = func(context.Context, string, []error) error { panic("oops") } }},
		{"blind", `being recorded already`, func(s *shop) {
			inner := newShop(t, c, "blind")
			s.check = func(context.Context, string, []error) error { return errors.New(inner.sweep().String()) }
		}},
		{"blind", `api-. has a connection to db-1 that bypasses the links`, func(s *shop) {
			s.counters = must(dist.Call(t.Context(), c.Group("db").Node(0), boundURL, struct{}{}))
		}},
	} {
		s := newShop(t, c, test.handler)
		test.change(s)
		s.sweep(explore.Only("lost-reply")).want(`^explore.Exchanges: .*` + test.want)
	}
	s := newShop(t, c, "blind")
	s.sweep(explore.Only("cut")).want(`unknown way .* "cut": use one of \[lost-reply`)
	s.sweep(explore.Also("pause")).want(`the option Also is for Faults`)
}

//dist:nodes=1 group=db ports=http,https
//dist:nodes=1 group=api ports=http
func TestExchangesBlame(t *testing.T) {
	testenv.NeedExtended(t)
	t.Setenv("DIST_EXCHANGE", "all")
	c, only := dist.Require(t), explore.Only("lost-reply")
	const panicked = `.*net/http on api-1 recovered a panic: runtime error: index out of range.*exchanges_service_linux_test.go:`
	newShop(t, c, "panics").sweep(only).want(`^explore: exchange 2 `+panicked, `^explore: exchange 3 `+panicked)
	newShop(t, c, "aborts").sweep(only).want()
	newShop(t, c, "misspells").sweep(only).want(`^explore.Exchanges: .*no such group`)

	s := newShop(t, c, "idempotent")
	s.check = func(ctx context.Context, _ string, calls []error) (err error) {
		if len(calls) > 1 {
			_, err = c.Node(0).WaitLog(ctx, "(")
		}
		return err
	}
	s.sweep(only).want(`^explore.Exchanges: .*misuse of dist`)
}

// The test runs again in a process of its own, since Ctrl-C ends all later sweeps too.
//
//dist:nodes=1 group=db ports=http,https
//dist:nodes=1 group=api ports=http
func TestInterruptKeepsFailures(t *testing.T) {
	const inner = "EXPLORE_TEST_INTERRUPT"
	if os.Getenv(inner) == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestInterruptKeepsFailures$", "-test.v")
		cmd.Env = append(os.Environ(), inner+"=1", "DIST_EXCHANGE=all")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v:\n%s", err, out)
		}
		return
	}
	s := newShop(t, dist.Require(t), "blind")
	once, failed := s.check, false
	s.check = func(ctx context.Context, id string, calls []error) error {
		if failed {
			syscall.Kill(os.Getpid(), syscall.SIGINT)
			<-ctx.Done()
		}
		err := once(ctx, id, calls)
		failed = err != nil
		return err
	}
	s.sweep().want(`counts 2.*replay: `, `interrupted`)
	s.wantLog("breaking 2 exchanges takes at least")
}
