package node

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/stack"
)

// A goroutine that serves a request is no leak; one of the test's that waits for
// the answer to one is.
func TestIsOurs(t *testing.T) {
	a, b := net.Pipe()
	over, end := context.WithCancel(t.Context())
	asked := make(chan struct{})
	asks := wire.New(a, nil)
	answers := wire.New(b, func(context.Context, string, []byte) ([]byte, error) {
		close(asked)
		<-over.Done()
		return nil, nil
	})
	for _, c := range []*wire.Conn{asks, answers} {
		go c.Serve()
		defer c.Close()
	}
	returned := make(chan struct{})
	go func() {
		asks.Call(t.Context(), "", nil)
		close(returned)
	}()
	<-asked
	found := 0
	for begin := time.Now(); found != 2 && time.Since(begin) < time.Minute; time.Sleep(time.Millisecond) {
		found = 0
		for _, g := range stack.Goroutines() {
			serves, waits := strings.Contains(g.String(), "wire.(*Conn).serve("), strings.Contains(g.String(), "wire.(*Conn).Call(")
			if !serves && !waits {
				continue
			}
			found++
			if isOurs(g) != serves {
				t.Errorf("ours: %v\n%s", isOurs(g), g)
			}
		}
	}
	if found != 2 {
		t.Errorf("%d goroutines", found)
	}
	end()
	<-returned
}

// Go 1.27 prints a goroutine's pprof labels after its state.
func TestDescribeWithLabels(t *testing.T) {
	got := describeGoroutine(stack.Parse("goroutine 7 [select] {shard: a}:\nmain.f(0x1)\n\t/x/main.go:3 +0x1d")[0])
	if want := "goroutine 7 [select] {shard: a} in main.f"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
