package explore_test

import (
	"context"
	"encoding/hex"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
)

// This file has the services whose copies share something.

// An app is one start of a service. Its clients may be its own, or stand for package variables.
type app struct {
	db, cache func() *tallyClient
	mu        *sync.Mutex
	own       []*tallyClient
}

func (a *app) Close() {
	for _, c := range a.own {
		c.Close()
	}
}

// A variable returns the client that an app uses, given the address from via.
type variable func(ctx context.Context, a *app, url string) func() *tallyClient

func connect(ctx context.Context, a *app, url string) *tallyClient {
	a.own = append(a.own, newTallyClient(ctx, url))
	return a.own[len(a.own)-1]
}

func field() variable {
	return func(ctx context.Context, a *app, url string) func() *tallyClient {
		c := connect(ctx, a, url)
		return func() *tallyClient { return c }
	}
}

func setOnce() variable {
	var get func() *tallyClient
	return func(ctx context.Context, a *app, url string) func() *tallyClient {
		if get == nil {
			get = field()(ctx, a, url)
		}
		return get
	}
}

func overwritten() variable {
	var global atomic.Pointer[tallyClient]
	return func(ctx context.Context, a *app, url string) func() *tallyClient {
		global.Store(connect(ctx, a, url))
		return global.Load
	}
}

// setOnFirstUse is a client that the first request makes, from the latest configuration.
func setOnFirstUse() variable {
	var dial func() *tallyClient
	get := sync.OnceValue(func() *tallyClient { return dial() })
	return func(ctx context.Context, a *app, url string) func() *tallyClient {
		dial = func() *tallyClient { return connect(ctx, a, url) }
		return get
	}
}

func appService(t *testing.T, dbURL, cacheURL string, db, cache variable) explore.Service[*app] {
	return explore.InProcess(t, func(ctx context.Context, via func(string) string) (*app, error) {
		a := &app{mu: new(sync.Mutex)}
		a.db, a.cache = db(ctx, a, via(dbURL)), cache(ctx, a, via(cacheURL))
		return a, nil
	})
}

type appRequest = func(context.Context, *app, string) error

// onDB fails for a client that has been closed, as a real one does.
func onDB(f func(context.Context, *tallyClient, string) error) appRequest {
	return func(ctx context.Context, a *app, id string) error {
		if a.db().closed.Load() {
			return errors.New("the database is closed")
		}
		return f(ctx, a.db(), id)
	}
}

func dbHas(want int) func(context.Context, *app, string, []error) error {
	return func(ctx context.Context, a *app, id string, calls []error) error {
		return tallyIs(want)(ctx, a.db(), id, calls)
	}
}

func locked(f appRequest) appRequest {
	return func(ctx context.Context, a *app, id string) error {
		a.mu.Lock()
		defer a.mu.Unlock()
		return f(ctx, a, id)
	}
}

const sweptAsOne = `the copies share their client of http-1, so they were swept as one process`

func TestInProcessRacesInOneProcess(t *testing.T) {
	for name, db := range map[string]func() variable{"set once": setOnce, "overwritten": overwritten, "set on first use": setOnFirstUse} {
		t.Run(name, func(t *testing.T) {
			if name != "overwritten" {
				testenv.NeedExtended(t)
			}
			url, others := startTallies(t), goleak.IgnoreCurrent()
			t.Cleanup(func() { goleak.VerifyNone(t, others) })
			service := appService(t, url, url, db(), field())
			r := transcribe(t)
			service.Interleavings(r, onDB(getAndPut), onDB(getAndPut), dbHas(2))
			replay := r.want(true, `(?s)`+sweptAsOne+`.*the tally is 1\n +first, on copy-1 +second, on copy-1\n.*replay: DIST_EXCHANGE=(\S+)`)

			t.Run("a mutex, in a later sweep", func(t *testing.T) {
				testenv.NeedExtended(t)
				r := transcribe(t)
				service.Interleavings(r, locked(onDB(getAndPut)), locked(onDB(getAndPut)), dbHas(2))
				r.want(false, `(?s)`+sweptAsOne+`.*no failure found: \d+ orders of the two requests, in one process`)
			})
			t.Run("replay", func(t *testing.T) {
				testenv.NeedExtended(t)
				r := transcribe(t)
				t.Setenv("DIST_EXCHANGE", replay[1])
				appService(t, url, url, db(), field()).Interleavings(r, onDB(getAndPut), onDB(getAndPut), dbHas(2))
				r.want(true, `(?s)explore: 1 order in .*the tally is 1`)
			})
		})
	}
}

// With its data in a cache, a request makes only its write. A mutex keeps two of those apart, so there is no pair to release.
func TestInProcessPassesOneWriteUnderAMutex(t *testing.T) {
	testenv.NeedExtended(t)
	url := startTallies(t)
	service := appService(t, url, url, setOnce(), field())
	r := transcribe(t)
	service.Interleavings(r, locked(onDB(addOne)), locked(onDB(addOne)), dbHas(2))
	r.want(false, `(?s)2 prevented by a lock.*no failure found: 4 orders of the two requests, in one process`)

	read := locked(func(ctx context.Context, a *app, id string) error {
		_, err := a.db().send(ctx, "GET", id)
		return err
	})
	r = transcribe(t)
	service.Interleavings(r, read, read, dbHas(0))
	r.want(true, `nothing could be interleaved: each request makes one exchange, and they only read`)
}

// Numeric keys and TLS hide the id.
func TestInProcessNoticesSharingWithoutTheID(t *testing.T) {
	testenv.NeedExtended(t)
	url := startTallies(t)
	hidden := func(ctx context.Context, a *app, id string) error {
		return onDB(getAndPut)(ctx, a, hex.EncodeToString([]byte(id)))
	}
	check := func(ctx context.Context, a *app, id string, calls []error) error {
		return dbHas(2)(ctx, a, hex.EncodeToString([]byte(id)), calls)
	}
	for _, db := range []variable{setOnce(), overwritten()} {
		r := transcribe(t)
		appService(t, url, url, db, field()).Interleavings(r, hidden, hidden, check)
		r.want(true, `(?s)`+sweptAsOne+`.*the tally is 1`)
	}
}

func TestInProcessSharesSomeClients(t *testing.T) {
	testenv.NeedExtended(t)
	dbURL, cacheURL := startTallies(t), startTallies(t)
	cached := func(f func(context.Context, *tallyClient, string) error) appRequest {
		return locked(func(ctx context.Context, a *app, id string) error {
			return errors.Join(onDB(f)(ctx, a, id), setToOne(ctx, a.cache(), id))
		})
	}
	for name, test := range map[string]struct {
		db, cache variable
		shared    string
	}{
		"the database, set once":    {setOnce(), field(), "http-1"},
		"the database, overwritten": {overwritten(), field(), "http-1"},
		"the cache":                 {field(), overwritten(), "http-2"},
	} {
		t.Run(name, func(t *testing.T) {
			service := appService(t, dbURL, cacheURL, test.db, test.cache)
			r := transcribe(t)
			service.Interleavings(r, cached(getAndPut), cached(getAndPut), dbHas(2))
			r.want(true, `(?s)share their client of `+test.shared+`, so dist cannot tell which.*the tally is 1\n +first, on copy-1 +second, on copy-2\n`)
			r = transcribe(t)
			service.Interleavings(r, cached(addOne), cached(addOne), dbHas(2), explore.Except("PUT"))
			r.want(false, `(?s)share their client of `+test.shared+`.*no failure found`)
			r = transcribe(t)
			service.Exchanges(r, cached(addOne), dbHas(1), explore.Only("lost-reply", "kill"))
			r.want(true, `(?s)no copy was killed.*exchange 1 \(POST /<id>\) fails if its reply is lost`)
		})
	}
}

func TestInProcessKillsOneProcess(t *testing.T) {
	testenv.NeedExtended(t)
	url := startTallies(t)
	only := explore.Only("lost-reply", "kill")

	renewed := appService(t, url, url, overwritten(), field())
	r := transcribe(t)
	renewed.Exchanges(r, onDB(setToOne), dbHas(1), only)
	r.want(false, `(?s)`+sweptAsOne+`.*1 exchange broken in 2 runs`)
	renewed.Exchanges(r, onDB(addOne), dbHas(1), explore.Only("kill"))
	r.want(true, `(?s)fails if the process is killed.*call 2 to copy-1: ok`)

	for _, db := range []variable{setOnce(), setOnFirstUse()} {
		r := transcribe(t)
		kept := appService(t, url, url, db, field())
		kept.Exchanges(r, onDB(setToOne), dbHas(1), explore.Without("held", "late", "outage", "reply-outage", "repeated-error", "refused"))
		r.want(false, `(?s)note: +no copy was killed.*no failure found`)
		kept.Exchanges(r, onDB(setToOne), dbHas(1), only)
		r.want(true, `not checked: .*no copy was killed.*\[hit:kill\]`)
	}
}

func TestInProcessExplainsAClientOfAnEarlierTest(t *testing.T) {
	testenv.NeedExtended(t)
	url, db := startTallies(t), setOnce()
	for _, want := range []string{"the tally is 1", "reuses a client that an earlier test closed"} {
		t.Run("", func(t *testing.T) {
			r := transcribe(t)
			appService(t, url, url, db, field()).Interleavings(r, onDB(getAndPut), onDB(getAndPut), dbHas(2))
			r.want(true, want)
		})
	}
}

func TestInProcessLabelsARaceOfReplicas(t *testing.T) {
	testenv.NeedExtended(t)
	url := startTallies(t)
	service := appService(t, url, url, field(), field())
	const onlyReplicas = `this race was found only with replicas: with both requests on copy-1, all \d+ orders pass`
	var busy sync.Map // by app
	for name, test := range map[string]struct {
		request appRequest
		want    string
	}{
		"no guard": {onDB(getAndPut), "one process has this race too"},
		"a mutex":  {locked(onDB(getAndPut)), onlyReplicas + ", because one request waits for the other in memory"},
		// The order that fails on two copies holds the first request while that has the mutex.
		"a mutex around too little": {func(ctx context.Context, a *app, id string) error {
			n, err := a.db().send(ctx, "GET", id)
			if err != nil {
				return err
			}
			return locked(onDB(func(ctx context.Context, c *tallyClient, id string) error {
				_, err := c.send(ctx, "PUT", id+"?"+string(rune('1'+n)))
				return err
			}))(ctx, a, id)
		}, "one process has this race too"},
		"a client that cannot be used twice at once": {func(ctx context.Context, a *app, id string) error {
			if _, isBusy := busy.LoadOrStore(a, true); isBusy {
				return errors.Join(errors.New("conn busy"), addOne(ctx, a.db(), id+"/refused"))
			}
			defer busy.Delete(a)
			return getAndPut(ctx, a.db(), id)
		}, "in one process a mutex or a cache may prevent this race"},
	} {
		t.Run(name, func(t *testing.T) {
			r := transcribe(t)
			service.Interleavings(r, test.request, test.request, func(ctx context.Context, a *app, id string, calls []error) error {
				if errors.Join(calls...) != nil {
					return nil
				}
				return dbHas(2)(ctx, a, id, calls)
			})
			r.want(true, `(?s)the tally is 1\n +first, on copy-1 +second, on copy-2\n.*note: [^\n]*`+test.want)
		})
	}
}

// Each copy remembers the ids that it has served.
func TestInProcessLabelsARaceThatACachePrevents(t *testing.T) {
	testenv.NeedExtended(t)
	type key struct {
		*tallyClient
		id string
	}
	var served sync.Map
	claim := func(ctx context.Context, c *tallyClient, id string) error {
		n, err := c.send(ctx, "GET", id)
		if _, isCached := served.LoadOrStore(key{c, id}, true); isCached || n > 0 {
			return err
		}
		return addOne(ctx, c, id)
	}
	service := tallyService(t, startTallies(t))
	r := transcribe(t)
	service.Interleavings(r, claim, claim, tallyIs(1))
	r.want(true, `only with replicas: .* so something in its memory prevents the race, such as a cache`)

	// Once the test has failed, a failure of this check would go unnoticed, and count as a pass in one process.
	r = transcribe(t)
	service.Interleavings(r, getAndPut, getAndPut, func(ctx context.Context, c *tallyClient, id string, calls []error) error {
		if err := tallyIs(2)(ctx, c, id, calls); err != nil {
			r.Errorf("%v", err)
		}
		return nil
	})
	r.want(true, "in one process a mutex or a cache may prevent this race")
}

func TestInProcessNoticesAGlobalMutex(t *testing.T) {
	testenv.NeedExtended(t)
	var global sync.Mutex
	request := func(ctx context.Context, c *tallyClient, id string) error {
		global.Lock()
		defer global.Unlock()
		return getAndPut(ctx, c, id)
	}
	r := transcribe(t)
	tallyService(t, startTallies(t)).Interleavings(r, request, request, tallyIs(2))
	r.want(false, `(?s)in memory, such as on a global mutex.*on two replicas`)
}

// Between two polls, a request also waits without an exchange.
func TestInProcessTellsAPolledLockFromAMutex(t *testing.T) {
	testenv.NeedExtended(t)
	request := func(ctx context.Context, c *tallyClient, id string) error {
		for tick := time.Tick(300 * time.Millisecond); ; <-tick {
			if held, err := c.send(ctx, "PUT", id+"/lock?1"); err != nil {
				return err
			} else if held == 0 {
				break
			}
		}
		err := getAndPut(ctx, c, id)
		_, unlocked := c.send(ctx, "PUT", id+"/lock?0")
		return errors.Join(err, unlocked)
	}
	r := transcribe(t)
	tallyService(t, startTallies(t)).Interleavings(r, request, request, tallyIs(2), explore.Except("lock"))
	if r.want(false, `[1-9]\d* prevented by a lock`); strings.Contains(r.log.String(), "global mutex") {
		t.Errorf("the lock in the server is taken for a mutex:\n%s", &r.log)
	}
}
