package explore_test

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
)

// This file has the mistakes in a test's set-up, for which no request must be blamed.

const destroysData = `not checked: the function given to InProcess destroys data: .*\n.*let it only connect`

// startWipeable starts a server of tallies. wipe deletes those whose paths have a suffix.
func startWipeable(t *testing.T) (url string, wipe func(suffix string)) {
	counts := &tallies{values: make(map[string]int)}
	var job atomic.Value // the reply to each request names the one before, as a queue would
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if last := job.Swap(r.URL.Path); r.URL.Path == "/job" {
			w.Header().Set("Job", fmt.Sprint(last))
		}
		counts.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL, func(suffix string) {
		counts.mu.Lock()
		defer counts.mu.Unlock()
		for path := range counts.values {
			if strings.HasSuffix(path, suffix) {
				delete(counts.values, path)
			}
		}
	}
}

// wipingService returns a service that deletes the tallies with a suffix whenever a copy is opened.
func wipingService(t *testing.T, db variable, suffix string) explore.Service[*app] {
	url, wipe := startWipeable(t)
	return explore.InProcess(t, func(ctx context.Context, via func(string) string) (*app, error) {
		wipe(suffix)
		a := new(app)
		a.db = db(ctx, a, via(url))
		return a, nil
	})
}

func wantNoBlame(r *transcript, pattern string) {
	r.Helper()
	if r.want(true, pattern); strings.Contains(r.log.String(), "replay:") {
		r.Fatalf("a request is blamed:\n%s", &r.log)
	}
}

func TestInProcessNoticesThatOpenDestroysData(t *testing.T) {
	order := func(ctx context.Context, c *tallyClient, id string) error { return setToOne(ctx, c, id+"/order") }
	pay := func(ctx context.Context, c *tallyClient, id string) error {
		if n, err := c.send(ctx, "GET", id+"/order"); n == 0 {
			return errors.Join(err, errors.New("there is no such order"))
		}
		return setToOne(ctx, c, id)
	}
	// The sweep leaves out the POST, since a kill right after it would charge twice for real.
	addOnce := func(ctx context.Context, c *tallyClient, id string) error {
		if n, err := c.send(ctx, "GET", id+"/key"); n > 0 || err != nil {
			return err
		}
		if err := addOne(ctx, c, id); err != nil {
			return err
		}
		return setToOne(ctx, c, id+"/key")
	}
	for name, test := range map[string]struct {
		db      variable
		wipes   string
		request func(context.Context, *tallyClient, string) error
	}{
		"everything":                   {field(), "", pay},
		"in one process":               {overwritten(), "", pay},
		"what only the request needs":  {field(), "/order", pay},
		"what only a retry needs":      {field(), "/key", addOnce},
		"what would reveal a real bug": {field(), "", addOne},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "everything" {
				testenv.NeedExtended(t)
			}
			options := []explore.Option{explore.Only("kill")}
			if test.wipes == "/key" {
				options = append(options, explore.Except("POST"))
			}
			r := transcribe(t)
			wipingService(t, test.db, test.wipes).Before(onDB(order)).Exchanges(r, onDB(test.request), dbHas(1), options...)
			wantNoBlame(r, destroysData)
		})
	}
	t.Run("with a check that fails t", func(t *testing.T) {
		testenv.NeedExtended(t)
		r := transcribe(t)
		wipingService(t, field(), "").Exchanges(r, onDB(setToOne), func(ctx context.Context, a *app, id string, calls []error) error {
			if err := dbHas(1)(ctx, a, id, calls); err != nil {
				r.Errorf("%v", err)
			}
			return nil
		}, explore.Only("kill"))
		wantNoBlame(r, destroysData)
	})
	t.Run("after a real failure", func(t *testing.T) {
		testenv.NeedExtended(t)
		r := transcribe(t)
		t.Setenv("DIST_EXCHANGE", "all")
		wipingService(t, field(), "").Exchanges(r, onDB(addOne), dbHas(1), explore.Only("lost-reply", "kill"))
		r.want(true, `fails if its reply is lost(?s:.*)`+destroysData)
	})
	t.Run("not if it deletes what no run uses", func(t *testing.T) {
		testenv.NeedExtended(t)
		r := transcribe(t)
		wipingService(t, field(), "/other").Exchanges(r, onDB(addOne), dbHas(1), explore.Only("kill"))
		r.want(true, `(?s)fails if the process is killed.*the tally is 2`)
	})
	t.Run("not if no copy is opened in mid-sweep", func(t *testing.T) {
		testenv.NeedExtended(t)
		r := transcribe(t)
		wipingService(t, field(), "").Interleavings(r, onDB(addOne), onDB(addOne), dbHas(2))
		r.want(false, "no failure found")
	})
}

// If the copy for checks takes jobs, each check gets a new one.
func TestInProcessNoticesThatANewCheckerDestroysData(t *testing.T) {
	testenv.NeedExtended(t)
	url, wipe := startWipeable(t)
	var latest atomic.Pointer[tallyClient]
	service := explore.InProcess(t, func(ctx context.Context, via func(string) string) (*tallyClient, error) {
		wipe("")
		latest.Store(newTallyClient(ctx, via(url)))
		return latest.Load(), nil
	})
	var inTurn sync.Mutex
	request := func(ctx context.Context, worker *tallyClient, id string) error {
		inTurn.Lock()
		defer inTurn.Unlock()
		_, enqueued := worker.send(ctx, "GET", id)
		if !latest.Load().closed.Load() {
			worker = latest.Load()
		}
		_, dequeued := worker.send(ctx, "GET", "job")
		return errors.Join(enqueued, dequeued, setToOne(ctx, worker, id))
	}
	r := transcribe(t)
	service.Exchanges(r, request, tallyIs(1), explore.Only("lost-reply"))
	wantNoBlame(r, destroysData)
	r = transcribe(t)
	service.Interleavings(r, request, request, tallyIs(1))
	wantNoBlame(r, destroysData)
}

// A parallel sweep opens its copies in the middle of a run of this one.
func TestInProcessNoticesThatAParallelOpenDestroysData(t *testing.T) {
	testenv.NeedExtended(t)
	service := wipingService(t, field(), "")
	r, other, checks := transcribe(t), transcribe(t), 0
	service.Interleavings(r, onDB(addOne), onDB(addOne), func(ctx context.Context, a *app, id string, calls []error) error {
		if checks++; checks == 3 {
			service.Exchanges(other, onDB(setToOne), dbHas(1), explore.Only("lost-reply"))
		}
		return dbHas(2)(ctx, a, id, calls)
	})
	wantNoBlame(r, destroysData)
}

// sweepTwo runs two sweeps at once. Both have opened their copies before either sends a request.
func sweepTwo(t *testing.T, first, second variable, key func(id string) string) [2]*transcript {
	url := startTallies(t)
	results := [2]*transcript{transcribe(t), transcribe(t)}
	var opening sync.Mutex
	var opened, sweeps sync.WaitGroup
	opened.Add(len(results))
	for i, db := range []variable{first, second} {
		service := explore.InProcess(t, func(ctx context.Context, via func(string) string) (*app, error) {
			opening.Lock()
			defer opening.Unlock()
			a := new(app)
			a.db = db(ctx, a, via(url))
			return a, nil
		})
		await := sync.OnceFunc(func() {
			opened.Done()
			opened.Wait()
		})
		sweeps.Go(func() {
			service.Exchanges(results[i], func(ctx context.Context, a *app, id string) error {
				await()
				return onDB(setToOne)(ctx, a, key(id))
			}, func(ctx context.Context, a *app, id string, calls []error) error {
				return dbHas(1)(ctx, a, key(id), calls)
			}, explore.Only("lost-reply", "kill"))
		})
	}
	sweeps.Wait()
	return results
}

func TestInProcessNoticesParallelSweepsOfOneClient(t *testing.T) {
	const remedy = `.*\n.*remove t.Parallel`
	plain := func(id string) string { return id }
	for name, db := range map[string]variable{"overwritten": overwritten(), "set once": setOnce()} {
		t.Run(name, func(t *testing.T) {
			for _, r := range sweepTwo(t, db, db, plain) {
				wantNoBlame(r, `not checked: two parallel sweeps share one client`+remedy)
			}
		})
	}
	t.Run("without the id", func(t *testing.T) {
		testenv.NeedExtended(t)
		db := setOnce()
		results := sweepTwo(t, db, db, func(id string) string { return hex.EncodeToString([]byte(id)) })
		// The sweep whose proxy the client uses may go on.
		r := results[0]
		if !strings.Contains(r.log.String(), "seem to") {
			r = results[1]
		}
		wantNoBlame(r, `not checked: two parallel sweeps seem to share one client`+remedy)
	})
	for name, db := range map[string]func() variable{"not with their own clients": field, "not with a variable each": overwritten} {
		t.Run(name, func(t *testing.T) {
			testenv.NeedExtended(t)
			for _, r := range sweepTwo(t, db(), db(), plain) {
				r.want(false, "no failure found")
			}
		})
	}
}
