package workload_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

// This file runs the examples, and has the systems that they test. All of those are correct.

// An Example has no parameters, so the test that runs it passes these instead. Such tests cannot be parallel.
var (
	exampleT       *testing.T
	exampleCluster *dist.Cluster
)

//dist:nodes=1 ports=http
func TestExampleRegister(t *testing.T) {
	testenv.NeedExtended(t)
	exampleT, exampleCluster = t, dist.Require(t)
	ExampleRegister()
}

//dist:nodes=1 ports=http
func TestExampleSet(t *testing.T) {
	testenv.NeedExtended(t)
	exampleT, exampleCluster = t, dist.Require(t)
	ExampleSet()
}

//dist:nodes=1
func TestExampleAppend(t *testing.T) {
	testenv.NeedExtended(t)
	exampleT, exampleCluster = t, dist.Require(t)
	ExampleAppend()
}

//dist:nodes=1
func TestExampleQueue(t *testing.T) {
	testenv.NeedExtended(t)
	exampleT, exampleCluster = t, dist.Require(t)
	ExampleQueue()
}

//dist:nodes=1
func TestExampleStream(t *testing.T) {
	testenv.NeedExtended(t)
	dialFeed = dial[workload.StreamClient](newFeed(t, "none"))
	exampleT, exampleCluster = t, dist.Require(t)
	ExampleStream()
}

//dist:nodes=1
func TestExampleLock(t *testing.T) {
	testenv.NeedExtended(t)
	exampleT, exampleCluster = t, dist.Require(t)
	ExampleLock()
}

//dist:nodes=1
func TestExampleCustom(t *testing.T) {
	exampleT, exampleCluster = t, dist.Require(t)
	ExampleCustom()
}

// serveFiles is a store with a file for each key. It does not sync, so it survives kills but not power failures.
func serveFiles(ctx context.Context) error {
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	dir := dist.Self(ctx).Dir()
	keys := filepath.Join(dir, "keys")
	if err := os.MkdirAll(keys, 0o700); err != nil {
		return err
	}
	var mu sync.Mutex
	handle := func(method, key string, value []byte) (body []byte, err error) {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case method == http.MethodPut:
			temp := filepath.Join(dir, "new")
			if err := os.WriteFile(temp, value, 0o600); err != nil {
				return nil, err
			}
			return nil, os.Rename(temp, filepath.Join(keys, key))
		case key == "/":
			files, err := os.ReadDir(keys)
			for _, f := range files {
				body = fmt.Appendln(body, f.Name())
			}
			return body, err
		}
		return os.ReadFile(filepath.Join(keys, key))
	}
	return http.Serve(ln, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			body, err = handle(r.Method, filepath.Base(r.URL.Path), body)
		}
		switch {
		case errors.Is(err, os.ErrNotExist):
			http.NotFound(w, r)
		case err != nil:
			http.Error(w, err.Error(), http.StatusInternalServerError)
		default:
			w.Write(body)
		}
	}))
}

// A keySet uses the keys of serveFiles as a set.
type keySet struct{ store httpStore }

func dialSet(n *dist.Node) (workload.SetClient, error) { return keySet{httpStore{n.Addr("http")}}, nil }

func (s keySet) Add(ctx context.Context, element string) error { return s.store.Put(ctx, element, "") }

func (s keySet) Elements(ctx context.Context) ([]string, error) {
	list, err := s.store.Get(ctx, "")
	return strings.Fields(list), err
}

func dialDatabase(n *dist.Node) (workload.AppendClient, error) { return adapter{primary: n}, nil }

func dialBroker(n *dist.Node) (workload.QueueClient, error) { return adapter{primary: n}, nil }

var dialFeed func(*dist.Node) (workload.StreamClient, error)

var exampleLocks = &lockServer{leases: make(map[string]lease)}

func dialLocks(*dist.Node) (workload.LockClient, error) {
	return &locker{lockServer: exampleLocks}, nil
}

// A bank keeps its accounts in the test's memory, and is its own adapter.
type bank struct {
	mu       sync.Mutex
	accounts balances
}

var dialBank = dial[workload.CustomClient[transfer, balances]](new(bank))

func (b *bank) Do(_ context.Context, in transfer) (balances, error) {
	roundTrip()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.accounts[in.From] -= in.Amount
	b.accounts[in.To] += in.Amount
	return b.accounts, nil
}
