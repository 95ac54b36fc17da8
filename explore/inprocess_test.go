package explore_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/testenv"
)

// examples/ownserver and examples/races test InProcess with real databases.

// tallies is a server with a number for each path. POST adds one to it, and PUT sets it. All methods return the old value.
type tallies struct {
	mu     sync.Mutex
	values map[string]int
}

func (s *tallies) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprint(w, s.values[r.URL.Path])
	switch r.Method {
	case "POST":
		s.values[r.URL.Path]++
	case "PUT":
		s.values[r.URL.Path], _ = strconv.Atoi(r.URL.RawQuery)
	}
}

func startTallies(t *testing.T) (url string) {
	server := httptest.NewServer(&tallies{values: make(map[string]int)})
	t.Cleanup(server.Close)
	return server.URL
}

// startTalliesWithJobs starts a server whose reply to each request names the one before, as a queue would.
func startTalliesWithJobs(t *testing.T) (url string) {
	var latest atomic.Value
	counts := &tallies{values: make(map[string]int)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Job", fmt.Sprint(latest.Swap(r.URL.Path)))
		counts.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// A tallyClient is one copy of the code under test.
type tallyClient struct {
	http.Client
	url string
	ctx context.Context // of the copy

	closed atomic.Bool
}

func newTallyClient(ctx context.Context, url string) *tallyClient {
	return &tallyClient{Client: http.Client{Transport: new(http.Transport)}, url: url, ctx: ctx}
}

func (c *tallyClient) Close() {
	c.closed.Store(c.ctx.Err() != nil)
	c.CloseIdleConnections()
}

func (c *tallyClient) send(ctx context.Context, method, path string) (old int, err error) {
	request, err := http.NewRequestWithContext(ctx, method, c.url+"/"+path, nil)
	if err != nil {
		return 0, err
	}
	response, err := c.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(body))
}

func tallyService(t testing.TB, url string) explore.Service[*tallyClient] {
	return explore.InProcess(t, func(ctx context.Context, via func(string) string) (*tallyClient, error) {
		return newTallyClient(ctx, via(url)), nil
	})
}

func getAndPut(ctx context.Context, c *tallyClient, id string) error {
	n, err := c.send(ctx, "GET", id)
	if err == nil {
		_, err = c.send(ctx, "PUT", fmt.Sprint(id, "?", n+1))
	}
	return err
}

func addOne(ctx context.Context, c *tallyClient, id string) error {
	_, err := c.send(ctx, "POST", id)
	return err
}

func setToOne(ctx context.Context, c *tallyClient, id string) error {
	_, err := c.send(ctx, "PUT", id+"?1")
	return err
}

func tallyIs(want int) func(context.Context, *tallyClient, string, []error) error {
	return func(ctx context.Context, c *tallyClient, id string, _ []error) error {
		n, err := c.send(ctx, "GET", id)
		if err == nil && n != want {
			err = fmt.Errorf("the tally is %d", n)
		}
		return err
	}
}

// A transcript is a test that keeps what a sweep says.
type transcript struct {
	testing.TB
	mu       sync.Mutex
	log      strings.Builder
	failures int
}

func (r *transcript) Logf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(&r.log, format+"\n", args...)
}

func (r *transcript) Errorf(format string, args ...any) {
	r.Logf(format, args...)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failures++
}

func (r *transcript) Failed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failures > 0
}

// want checks the verdict, and returns the match of a regular expression in the log.
func (r *transcript) want(fails bool, pattern string) []string {
	r.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(r.log.String())
	if r.Failed() != fails || match == nil {
		r.Fatalf("failed: %v; want %v, and a log that matches %#q:\n%s", r.Failed(), fails, pattern, &r.log)
	}
	return match
}

// transcribe returns a transcript of t, whose artifacts are temporary.
func transcribe(t *testing.T) *transcript {
	t.Setenv("DIST_ARTIFACTS_DIR", t.TempDir())
	t.Setenv("DIST_STRICT", "0")
	t.Setenv("DIST_ACCEPT_GAPS", "order:overlap") // it depends on the machine's load
	return &transcript{TB: t}
}

func TestInProcessFindsARace(t *testing.T) {
	url := startTallies(t)
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	var replay []string
	t.Run("sweep", func(t *testing.T) {
		r := transcribe(t)
		tallyService(t, url).Interleavings(r, getAndPut, getAndPut, tallyIs(2))
		replay = r.want(true, `(?s)the tally is 1\n +first, on copy-1 +second, on copy-2\n +1  GET /<id>\n.*replay: DIST_EXCHANGE=(\S+).*\nreport: \S.* report (.+)\n`)
		recorded, err := os.ReadFile(filepath.Join(strings.Trim(replay[2], "'"), "events.jsonl"))
		if !regexp.MustCompile(`"exchange".*"copy-1".*"http-1".*"preempted"`).Match(recorded) {
			t.Errorf("the artifacts have no diagram: %v\n%s", err, recorded)
		}
	})
	t.Run("replay on another port", func(t *testing.T) {
		r := transcribe(t)
		t.Setenv("DIST_EXCHANGE", replay[1])
		tallyService(t, startTallies(t)).Interleavings(r, getAndPut, getAndPut, tallyIs(2))
		r.want(true, `(?s)explore: 1 order in .*the tally is 1`)
	})
	t.Run("fix", func(t *testing.T) {
		r := transcribe(t)
		tallyService(t, url).Interleavings(r, addOne, addOne, tallyIs(2))
		r.want(false, "no failure found")
	})
}

func TestInProcessKillsACopy(t *testing.T) {
	url := startTallies(t)
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	var opened []*tallyClient
	service := explore.InProcess(t, func(ctx context.Context, via func(string) string) (*tallyClient, error) {
		opened = append(opened, newTallyClient(ctx, via(url)))
		return opened[len(opened)-1], nil
	})
	// Only a kill can keep the request from making up for its error.
	claimAndSet := func(ctx context.Context, c *tallyClient, id string) error {
		claims, err := c.send(ctx, "POST", id+"/claims")
		if claims > 0 {
			return nil
		}
		return errors.Join(err, setToOne(context.WithoutCancel(ctx), c, id))
	}
	service.Exchanges(t, claimAndSet, tallyIs(1), explore.Only("lost-reply"))
	r := transcribe(t)
	service.Exchanges(r, claimAndSet, tallyIs(1), explore.Only("kill"))
	r.want(true, `(?s)exchange 1 \(POST /<id>/claims\) fails if the process is killed.*copy-1 → http-1.*call 1 to copy-1: the copy was killed\ncall 2 to copy-2: ok`)
	if want := 3 + 3 + 2; len(opened) < want { // more show that opening a copy is harmless
		t.Errorf("%d copies were opened, want at least %d", len(opened), want)
	}
	for i, c := range opened {
		if !c.closed.Load() {
			t.Errorf("copy %d was not closed after the end of its context", i+1)
		}
	}
}

func TestInProcessBreaksInEveryWay(t *testing.T) {
	testenv.NeedExtended(t)
	for _, network := range []string{"tcp", "unix"} {
		t.Run(network, func(t *testing.T) {
			address := "127.0.0.1:0"
			if network == "unix" {
				t.Chdir(t.TempDir()) // whose path may be too long for a socket
				address = "server.sock"
			}
			l, err := net.Listen(network, address)
			if err != nil {
				t.Skip(err)
			}
			server := &http.Server{Handler: &tallies{values: make(map[string]int)}}
			go server.Serve(l)
			defer server.Close()
			service := explore.InProcess(t, func(ctx context.Context, via func(string) string) (*tallyClient, error) {
				target := via(strings.TrimPrefix(network+":"+l.Addr().String(), "tcp:"))
				c := newTallyClient(ctx, "http://tallies")
				c.Transport.(*http.Transport).DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
					return new(net.Dialer).DialContext(ctx, network, strings.TrimPrefix(target, "unix:"))
				}
				return c, nil
			})
			r := transcribe(t)
			service.Exchanges(r, setToOne, tallyIs(1))
			r.want(false, `no failure found: 1 exchange broken in (1\d) runs`)
			t.Setenv("DIST_EXCHANGE", "all")
			service.Exchanges(r, addOne, tallyIs(1))
			r.want(true, `fails: lost-reply, kill, held, eof, late, reply-outage\n`)
		})
	}
}

// If each copy has a worker, that of the checks could take jobs out of the sweep's reach. Here it takes all while it is open.
func TestInProcessKeepsJobsFromTheCopyForChecks(t *testing.T) {
	url := startTalliesWithJobs(t)
	var copies []*tallyClient
	service := explore.InProcess(t, func(ctx context.Context, via func(string) string) (*tallyClient, error) {
		copies = append(copies, newTallyClient(ctx, via(url)))
		return copies[len(copies)-1], nil
	})
	r := transcribe(t)
	service.Exchanges(r, func(ctx context.Context, worker *tallyClient, id string) error {
		_, enqueued := worker.send(ctx, "GET", id)
		if last := copies[len(copies)-1]; !last.closed.Load() {
			worker = last
		}
		_, dequeued := worker.send(ctx, "GET", "job")
		return errors.Join(enqueued, dequeued, addOne(ctx, worker, id))
	}, tallyIs(1), explore.Only("lost-reply"), explore.Except("GET"))
	if r.want(true, "the tally is 2"); strings.Contains(r.log.String(), "share their client") {
		t.Errorf("the worker is taken for a shared client:\n%s", &r.log)
	}
}

func TestInProcessRefuses(t *testing.T) {
	url := startTallies(t)
	closed := httptest.NewServer(nil)
	closed.Close()
	failing := explore.InProcess(t, func(_ context.Context, via func(string) string) (*tallyClient, error) {
		return nil, fmt.Errorf("cannot parse %s", via("postgres://me:swordfish@127.0.0.1:1/shop"))
	})
	shared := newTallyClient(t.Context(), url)
	withoutVia := explore.InProcess(t, func(context.Context, func(string) string) (*tallyClient, error) { return shared, nil })
	for want, test := range map[string]struct {
		service explore.Service[*tallyClient]
		options []explore.Option
	}{
		"via: the address is empty":                           {service: tallyService(t, "")},
		"cannot reach the server that was passed to via":      {service: tallyService(t, closed.URL)},
		`given to InProcess: cannot parse postgres://me:\*\*`: {service: failing},
		"copy-1 sends nothing that dist can see for first":    {service: withoutVia},
		"the Service is the zero value":                       {},
		"the option Before takes a .dist.Node": {tallyService(t, url), []explore.Option{
			explore.Before(func(context.Context, *dist.Node, string) error { return nil }),
		}},
	} {
		r := transcribe(t)
		test.service.Interleavings(r, addOne, addOne, tallyIs(2), test.options...)
		r.want(true, `^explore.Interleavings: .*`+want)
	}
}

type soldOut struct{ error }

func TestInProcessKeepsTheTypesOfErrors(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	plain := tallyService(t, startTallies(t))
	plain.Before(addOne).Before(addOne).Interleavings(t, addOne, addOne, tallyIs(4))
	book := func(ctx context.Context, c *tallyClient, id string) error {
		if n, err := c.send(ctx, "POST", id); n == 0 {
			return err
		}
		return soldOut{io.EOF}
	}
	plain.Interleavings(t, book, book, func(_ context.Context, _ *tallyClient, _ string, calls []error) error {
		if !errors.As(errors.Join(calls...), new(soldOut)) {
			return fmt.Errorf("got %#v", calls)
		}
		return nil
	})
}

func TestInProcessBlamesAPanic(t *testing.T) {
	r := transcribe(t)
	tallyService(t, startTallies(t)).Exchanges(r, func(ctx context.Context, c *tallyClient, id string) error {
		if setToOne(ctx, c, id) != nil {
			panic("oops")
		}
		return nil
	}, tallyIs(1), explore.Only("error-reply"))
	r.want(true, `(?s)fails if the server refuses it.*copy-1 panicked in .*inprocess_test.go:\d+\): oops.*replay: `)
}

// To refuse retries that never come would be the same run as error-reply.
func TestInProcessNeedsNoRepeatedErrorWithoutARetry(t *testing.T) {
	r := transcribe(t)
	tallyService(t, startTallies(t)).Exchanges(r, setToOne, tallyIs(1), explore.Only("error-reply", "repeated-error"))
	r.want(false, "no failure found")
}

func TestInProcessInsistsOnAnErrorReply(t *testing.T) {
	testenv.NeedExtended(t)
	service := tallyService(t, startTallies(t))
	for missing, want := range map[int]string{20: "no failure found", 1000: `not covered: .*never caught whole.*\[fault:error-reply\]\n$`} {
		t.Run(fmt.Sprint(missing), func(t *testing.T) {
			var since atomic.Int32 // the calls since the first fault
			r := transcribe(t)
			service.Exchanges(skipless{r}, func(ctx context.Context, c *tallyClient, id string) error {
				err := setToOne(ctx, c, id)
				if (err != nil || since.Load() > 0) && int(since.Add(1)) <= missing {
					return err
				}
				return addOne(ctx, c, id+"/visits")
			}, tallyIs(1), explore.Only("error-reply"))
			r.want(false, want)
		})
	}
}

func TestInProcessSkips(t *testing.T) {
	var skipped *testing.T
	t.Run("without a server", func(t *testing.T) {
		skipped = t
		explore.InProcess(t, func(context.Context, func(string) string) (*tallyClient, error) {
			t.Skip("no DATABASE_URL")
			return nil, nil
		}).Exchanges(t, addOne, tallyIs(1))
		t.Error("the test goes on")
	})
	if !skipped.Skipped() {
		t.Error("the test was not skipped")
	}
}

func TestInProcessNoticesAServerWithoutVia(t *testing.T) {
	testenv.NeedExtended(t)
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows which connections are in use")
	}
	url := startTallies(t)
	direct := newTallyClient(t.Context(), startTallies(t))
	defer direct.Close()
	socket, err := net.Listen("unix", fmt.Sprint("@tallies-", rand.Text()))
	if err != nil {
		t.Fatal(err)
	}
	onSocket := &httptest.Server{Listener: socket, Config: &http.Server{Handler: &tallies{values: make(map[string]int)}}}
	onSocket.Start()
	defer onSocket.Close()
	for name, c := range map[string]struct {
		transport *http.Transport
		server    string
		fails     bool
	}{
		"in a pool":         {new(http.Transport), strings.TrimPrefix(direct.url, "http://"), true},
		"dialed for a call": {&http.Transport{DisableKeepAlives: true}, strings.TrimPrefix(direct.url, "http://"), true},
		"on a Unix socket": {&http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("unix", socket.Addr().String())
		}}, socket.Addr().String(), false},
	} {
		t.Run(name, func(t *testing.T) {
			bypass := newTallyClient(t.Context(), direct.url)
			bypass.Transport = c.transport
			defer bypass.Close()
			both := func(ctx context.Context, c *tallyClient, id string) error {
				return errors.Join(setToOne(ctx, c, id), getAndPut(ctx, bypass, id))
			}
			r := transcribe(t)
			tallyService(t, url).Interleavings(r, both, both, tallyIs(1))
			r.want(c.fails, `also talks to `+c.server+` without via`)
		})
	}
	// thenCalls returns a request that also uses a client without via.
	thenCalls := func(other func(*tallyClient) *tallyClient) func(context.Context, *tallyClient, string) error {
		return func(ctx context.Context, c *tallyClient, id string) error {
			return errors.Join(setToOne(ctx, c, id), setToOne(ctx, other(c), id))
		}
	}
	bypasses, only := thenCalls(func(*tallyClient) *tallyClient { return direct }), explore.Only("lost-reply")
	t.Run("left out", func(t *testing.T) {
		r := transcribe(t)
		tallyService(t, url).Exchanges(r, bypasses, tallyIs(1), only, explore.Except(strings.TrimPrefix(direct.url, "http://")))
		r.want(false, "no failure found")
	})
	t.Run("a second client of a known server", func(t *testing.T) {
		r := transcribe(t)
		tallyService(t, direct.url).Exchanges(r, bypasses, tallyIs(1), only)
		r.want(true, `not checked: .*without via.*\[server\]`)
	})
	t.Run("the copy's own listener", func(t *testing.T) {
		var fronts sync.Map // by copy
		r := transcribe(t)
		explore.InProcess(t, func(ctx context.Context, via func(string) string) (*tallyClient, error) {
			c := newTallyClient(ctx, via(url))
			fronts.Store(c, newTallyClient(ctx, startTallies(t)))
			return c, nil
		}).Exchanges(r, thenCalls(func(c *tallyClient) *tallyClient {
			front, _ := fronts.Load(c)
			return front.(*tallyClient)
		}), tallyIs(1), only)
		r.want(false, "no failure found")
	})
	t.Run("below a parallel test", func(t *testing.T) {
		t.Run("parent", func(t *testing.T) {
			t.Parallel()
			t.Run("sweep", func(t *testing.T) { tallyService(t, url).Exchanges(t, bypasses, tallyIs(1), only) })
		})
	})
	t.Run("of another client", func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		var busy sync.WaitGroup
		defer busy.Wait()
		defer stop()
		busy.Go(func() {
			for tick := time.Tick(time.Millisecond); addOne(ctx, direct, "other") == nil; <-tick {
			}
		})
		r := transcribe(t)
		tallyService(t, url).Interleavings(r, setToOne, setToOne, tallyIs(1))
		if r.want(false, "no failure found"); strings.Contains(r.log.String(), "without via") {
			t.Errorf("the other client is reported:\n%s", &r.log)
		}
	})
}

func TestInProcessUnderTLSHasAGap(t *testing.T) {
	server := httptest.NewTLSServer(&tallies{values: make(map[string]int)})
	defer server.Close()
	service := explore.InProcess(t, func(ctx context.Context, via func(string) string) (*tallyClient, error) {
		c := newTallyClient(ctx, via(server.URL))
		c.Transport = server.Client().Transport.(*http.Transport).Clone()
		return c, nil
	})
	for name, test := range map[string]struct {
		option explore.Option
		fails  bool
		want   string
	}{
		"named":    {explore.Only("lost-request", "error-reply"), true, `not checked: .*\[hit:error-reply\]`},
		"left out": {explore.Only("lost-request"), false, "no failure found"},
		"by default": {explore.Without("outage", "reply-outage", "refused", "held", "late"), false,
			`not covered: .*no error reply was tried, because the connection uses TLS.*\[opaque:https?-1\]\n$`},
	} {
		t.Run(name, func(t *testing.T) {
			r := transcribe(t)
			service.Exchanges(skipless{r}, setToOne, tallyIs(1), test.option)
			r.want(test.fails, test.want)
		})
	}
	t.Run("two requests", func(t *testing.T) {
		testenv.NeedExtended(t)
		r := transcribe(t)
		service.Interleavings(skipless{r}, setToOne, setToOne, tallyIs(1))
		r.want(false, `not covered: .*nothing shows that the requests change any data.*\[opaque:https?-1\]`)
	})
}

// skipless keeps a sweep that is skipped from hiding the result of the real test.
type skipless struct{ testing.TB }

func (skipless) SkipNow() {}

func TestInProcessNoticesRequestsThatCannotConflict(t *testing.T) {
	testenv.NeedExtended(t)
	anything := func(ctx context.Context, _ *tallyClient, _ string, _ []error) error { return ctx.Err() }
	reads := func(ctx context.Context, c *tallyClient, id string) error {
		return errors.Join(tallyIs(0)(ctx, c, id, nil), tallyIs(0)(ctx, c, id+"/more", nil))
	}
	r := transcribe(t)
	tallyService(t, startTallies(t)).Interleavings(r, reads, reads, anything)
	r.want(true, `not checked: .*neither request changes any data.*\[conflict\]`)
}

// Only the worker that was told of a job knows of it, and it does not try again. With two copies, the other one does the job.
func TestInProcessRepeatsATakeoverWithOneCopy(t *testing.T) {
	testenv.NeedExtended(t)
	url := startTalliesWithJobs(t)
	sweep := func(t *testing.T, tries int) *transcript {
		var copies []*tallyClient
		r := transcribe(t)
		explore.InProcess(t, func(ctx context.Context, via func(string) string) (*tallyClient, error) {
			copies = append(copies, newTallyClient(ctx, via(url)))
			return copies[len(copies)-1], nil
		}).Exchanges(r, func(ctx context.Context, c *tallyClient, id string) error {
			for _, worker := range slices.DeleteFunc(slices.Clone(copies), func(c *tallyClient) bool { return c.closed.Load() }) {
				c.send(ctx, "GET", id)
				worker.send(ctx, "GET", "job")
				for try := 0; try < tries && setToOne(ctx, worker, id) != nil; try++ {
				}
			}
			return nil
		}, tallyIs(1), explore.Only("lost-request"), explore.Except("GET"))
		return r
	}
	var replay []string
	t.Run("loses the job", func(t *testing.T) {
		replay = sweep(t, 1).want(true, `(?s)the tally is 0.*this run had one copy.*replay: DIST_EXCHANGE=(\S+)`)
	})
	t.Run("retries", func(t *testing.T) { sweep(t, 2).want(false, `no failure found: .*, and in 1 more with one copy`) })
	t.Run("replay", func(t *testing.T) {
		t.Setenv("DIST_EXCHANGE", replay[1])
		sweep(t, 1).want(true, "the tally is 0")
	})
}

func TestInProcessWithoutASweepIsNotChecked(t *testing.T) {
	if strings.Contains(testflag.Value("run"), "/") || testflag.Value("skip") != "" {
		t.Skip("the sweep could be in a subtest that the flags leave out")
	}
	url := startTallies(t)
	for name, test := range map[string]struct {
		use func(testing.TB, explore.Service[*tallyClient])
		gap bool
	}{
		"forgotten": {func(_ testing.TB, s explore.Service[*tallyClient]) { s.Before(addOne) }, true},
		"skipped":   {func(t testing.TB, _ explore.Service[*tallyClient]) { t.SkipNow() }, false},
		"swept": {func(t testing.TB, s explore.Service[*tallyClient]) {
			s.Before(setToOne).Exchanges(t, setToOne, tallyIs(1), explore.Only("lost-reply"))
		}, false},
	} {
		var r *transcript
		t.Run(name, func(t *testing.T) {
			r = transcribe(t)
			test.use(r, tallyService(r, url))
		})
		if r.Failed() != test.gap || strings.Contains(r.log.String(), "[faultless]") != test.gap {
			t.Errorf("%s: failed: %v; want a gap: %v:\n%s", name, r.Failed(), test.gap, &r.log)
		}
	}
}
