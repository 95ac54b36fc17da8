package explore_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist"
)

// This file has the service of exchanges_linux_test.go.

// serveCounters serves counters by HTTP, and by HTTP/2 over TLS. Each operation returns the old value.
func serveCounters(ctx context.Context) error {
	var mu sync.Mutex
	counters := make(map[string]int)
	mux := http.NewServeMux()
	mux.HandleFunc("/{op}/{key}", func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		key := r.PathValue("key")
		fmt.Fprint(w, counters[key])
		counters[key] = map[string]int{"get": counters[key], "add": counters[key] + 1, "set": 1, "del": 0}[r.PathValue("op")]
	})
	secure := &httptest.Server{Listener: must(dist.Self(ctx).Listen("https")), Config: &http.Server{Handler: mux}, EnableHTTP2: true}
	secure.StartTLS()
	return http.Serve(must(dist.Self(ctx).Listen("http")), mux)
}

var counterClient = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}}

func postFor(ctx context.Context, url, body string) (int, error) {
	resp, err := counterClient.Do(must(http.NewRequestWithContext(ctx, "POST", url, strings.NewReader(body))))
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	n, notNumber := strconv.Atoi(string(text))
	return n, cmp.Or(err, notNumber)
}

// An order is one request to the service. It should leave the counter with its id at 1.
type order struct {
	id, url, body string
	err           error // the first error; later operations are skipped
	self          *dist.Local
}

func (o *order) do(op, prefix string) (old int) {
	if o.err == nil {
		old, o.err = postFor(context.Background(), o.url+"/"+op+"/"+prefix+o.id, o.body)
	}
	return old
}

// twice is like do, but retries once as a client library would, and then drops the error.
func (o *order) twice(op string) (ok bool) {
	for try := 0; try < 2 && !ok; try++ {
		o.do(op, "")
		ok, o.err = o.err == nil, nil
	}
	return ok
}

var (
	poisoned, changed atomic.Bool
	accepted          sync.Map // ids
	leased            sync.Map // since when, by id
)

// orderLease is how long the handler "leases" refuses an id after it has begun an attempt that fails.
const orderLease = 500 * time.Millisecond

func change(context.Context) error {
	changed.Store(true)
	return nil
}

var handlers = map[string]func(o *order){
	"idempotent": func(o *order) { o.do("set", "") },
	"blind":      func(o *order) { o.do("add", "") },
	"careless":   func(o *order) { o.twice("set") },
	"encrypted": func(o *order) {
		o.url = "https://" + o.self.Group("db").Addrs("https")[0]
		o.do("add", "")
	},
	"large": func(o *order) {
		o.body = strings.Repeat("x", 200_000)
		o.do("add", "")
	},
	"checks-first": func(o *order) {
		if o.do("get", "") == 0 {
			o.do("add", "")
		}
	},
	"two-bugs": func(o *order) {
		if o.do("get", "") == 0 && o.err != nil {
			o.err = nil
			return
		}
		o.do("add", "")
	},
	"locks": func(o *order) {
		if o.do("set", "lock-") == 1 {
			o.err = errors.New("locked")
		}
	},
	"leases": func(o *order) {
		if since, ok := leased.Load(o.id); ok && time.Since(since.(time.Time)) < orderLease {
			o.err = errors.New("leased")
			return
		}
		leased.Store(o.id, time.Now())
		if o.do("set", ""); o.err == nil {
			leased.Delete(o.id)
		}
	},
	"background": func(o *order) {
		if _, retry := accepted.LoadOrStore(o.id, true); retry {
			return
		}
		later := *o
		time.AfterFunc(50*time.Millisecond, func() { later.twice("add") })
	},
	"gives-up": func(o *order) {
		o.do("set", "")
		if o.err != nil {
			log.Fatal(o.err)
		}
	},
	"fenced": func(o *order) {
		if o.do("set", "") == 1 && o.self.Index() == 0 { // the other node has overtaken this one
			log.Fatal("fenced")
		}
	},
	"crashes": func(o *order) {
		o.do("set", "")
		if o.err != nil {
			go new(order).self.Dir()
			select {}
		}
	},
	"panics": func(o *order) {
		if o.do("get", ""); o.err != nil {
			_ = o.body[0]
		}
		if o.do("set", ""); o.err != nil {
			_ = o.body[1]
		}
	},
	"aborts": func(o *order) {
		if o.do("set", ""); o.err != nil {
			panic(o.err)
		}
	},
	"misspells": func(o *order) {
		if o.do("set", ""); o.err != nil {
			o.self.Group("bd")
		}
	},
	"poisoned": func(o *order) {
		if poisoned.Load() {
			return
		}
		o.do("set", "")
		poisoned.Store(o.err != nil)
	},
	"changes": func(o *order) {
		if !changed.Load() {
			o.do("get", "")
		}
		o.do("set", "")
	},
	"idle": func(*order) {},
}

// serveOrders serves the handlers. A request's body, if any, is the URL of other counters.
func serveOrders(ctx context.Context) error {
	self, mux := dist.Self(ctx), http.NewServeMux()
	mux.HandleFunc("/{handler}/{id}", func(w http.ResponseWriter, r *http.Request) {
		url, _ := io.ReadAll(r.Body)
		o := &order{id: r.PathValue("id"), url: cmp.Or(string(url), "http://"+self.Group("db").Addrs("http")[0]), self: self}
		handlers[r.PathValue("handler")](o)
		fmt.Fprint(w, cmp.Or[any](o.err, 0))
	})
	return http.Serve(must(self.Listen("http")), mux)
}

func boundURL(ctx context.Context, _ struct{}) (string, error) {
	return "http://" + dist.Self(ctx).ListenAddr("http"), nil
}
