//go:build unix

package inside

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

func init() { dist.Register(serveService) }

// serveService makes a node both an API and a store, and returns the address that it binds. A request to the API
// makes job.Calls synced writes to a store. The baseline (the floor) runs without a proxy, so in that
// measurement the store itself drops a reply.
func serveService(ctx context.Context, _ struct{}) (string, error) {
	self := dist.Self(ctx)
	log, err := os.Create(filepath.Join(self.Dir(), "log"))
	if err != nil {
		return "", err
	}
	mux := http.NewServeMux()
	handle := func(path string, f func(*http.Request) error) {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			if f(r) != nil {
				w.WriteHeader(http.StatusInternalServerError)
			}
			if r.FormValue("lose") == "0" {
				panic(http.ErrAbortHandler)
			}
		})
	}
	handle("/read", func(*http.Request) error { return nil })
	handle("/write", func(r *http.Request) error {
		_, err := log.WriteString(r.FormValue("id"))
		return errors.Join(err, log.Sync())
	})
	handle("/api", func(r *http.Request) error {
		lose, err := strconv.Atoi(r.FormValue("lose"))
		for i := 1; i <= job.Calls && err == nil; i++ {
			err = post("%s/write?id=%s&lose=%d", r.FormValue("store"), r.FormValue("id"), lose-i)
		}
		return err
	})
	var row sync.Mutex
	handle("/lock", func(*http.Request) error {
		row.Lock()
		return nil
	})
	handle("/unlock", func(*http.Request) error {
		row.Unlock()
		return nil
	})
	handle("/calls", func(r *http.Request) error {
		return callStore(r.FormValue("store"), r.FormValue("id"), strings.Split(r.FormValue("paths"), ","))
	})
	l, err := self.Listen("bench")
	if err != nil {
		return "", err
	}
	go http.Serve(l, mux)
	return self.ListenAddr("bench"), nil
}

// callStore gets some paths in turn. A sweep would release each pair of POSTs together 50 times, and those runs would outnumber
// the orders that are to be measured.
func callStore(store, id string, paths []string) error {
	for _, path := range paths {
		if err := checkResponse(http.Get(fmt.Sprintf("http://%s/%s?id=%s", store, path, id))); err != nil {
			return err
		}
	}
	return nil
}

func post(format string, args ...any) error {
	return checkResponse(http.Post("http://"+fmt.Sprintf(format, args...), "", nil))
}

func checkResponse(resp *http.Response, err error) error {
	if err != nil {
		return err
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return nil
}

// lostReplies measures a sweep from its first broken run on, divided by those runs.
func lostReplies(t *testing.T) {
	c := dist.Require(t)
	direct, err := dist.CallAll(t.Context(), c, serveService, struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	request := func(api, store, id string, lose int) error {
		return post("%s/api?store=%s&id=%s&lose=%d", api, store, id, lose)
	}
	const none = -1
	var start, end time.Time
	runs, store := 0, c.Node(1).Addr("bench")
	explore.Exchanges(t, c, func(_ context.Context, _ *dist.Node, id string) error {
		if runs == 0 && !start.After(end) { // the first call of a run
			start = time.Now()
		}
		return request(c.Node(0).Addr("bench"), store, id, none)
	}, func(_ context.Context, _ string, calls []error) error {
		defer func() { end = time.Now() }()
		runs += len(calls) - 1
		return post("%s/read", store)
	}, explore.Only("lost-reply"))
	s := Sample{Ours: float64(end.Sub(start)) / float64(runs)}

	for lose := none; lose < runs; lose++ { // the first round warms up
		if lose == 0 {
			start = time.Now()
		}
		lost := request(direct[0], direct[1], "id", lose%(job.Calls+1)) != nil // the sweep repeats each run, to retry on the same node
		if err := errors.Join(request(direct[0], direct[1], "id", none), post("%s/read", direct[1])); err != nil || lost == (lose == none) {
			t.Fatalf("reply %d: lost: %v, then: %v", lose, lost, err)
		}
	}
	s.Floor = since(start) / float64(runs)
	if !t.Failed() {
		emit(s)
	}
}
