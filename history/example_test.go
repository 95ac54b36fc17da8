package history_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/history"
)

// Four clients write to a store concurrently. Every acknowledged write must be there afterwards.
func Example() {
	t := &printingT{} // in a test, use its *testing.T
	var store sync.Map

	h := history.New[string, struct{}](t)
	h.Clients(4, func(ctx context.Context, c *history.Client[string, struct{}]) {
		key := fmt.Sprint(c.ID, "/", c.N)
		c.Write(key, func() (struct{}, error) {
			store.Store(key, true)
			return struct{}{}, nil
		})
	})
	// A real test injects faults here: pass h.Await(100) to nemesis.Run as Options.During.
	if err := h.Await(100)(t.Context()); err != nil {
		t.Error(err)
	}
	h.Stop()

	history.Kept(h, func(key string) bool {
		_, ok := store.Load(key)
		return ok
	})
	fmt.Println("failed:", t.Failed())
	// Output: failed: false
}

// A read from a lagging replica returns a value that has already been overwritten.
func ExampleLinearizable() {
	t := &printingT{} // in a test, use its *testing.T

	type op struct{ write string } // "" for a read
	h := history.New[op, string](t)
	reply := func(value string) func() (string, error) {
		time.Sleep(time.Millisecond) // so that the operations do not overlap
		return func() (string, error) { return value, nil }
	}
	h.Write(op{"old"}, reply(""))
	h.Write(op{"new"}, reply(""))
	h.Read(op{}, reply("old"))

	// The model is one register: given its value and an operation, return the next value and the reply.
	history.Linearizable(h, nil, func(value string, in op) (string, string) {
		if in.write != "" {
			return in.write, ""
		}
		return value, value
	})
	// Output: history: the history is not linearizable
}

// printingT stands in for the test that an example does not have. It prints the headline of each failure.
type printingT struct {
	testing.TB
	failed bool
}

func (*printingT) Name() string             { return "Example" }
func (*printingT) Context() context.Context { return context.Background() }
func (*printingT) Helper()                  {}
func (*printingT) Cleanup(func())           {}
func (*printingT) Log(...any)               {}
func (*printingT) Logf(string, ...any)      {}
func (t *printingT) Failed() bool           { return t.failed }
func (t *printingT) Error(args ...any)      { t.Errorf("%s", fmt.Sprint(args...)) }

func (t *printingT) Errorf(format string, args ...any) {
	t.failed = true
	headline, _, _ := strings.Cut(fmt.Sprintf(format, args...), ": these")
	fmt.Println(headline)
}
