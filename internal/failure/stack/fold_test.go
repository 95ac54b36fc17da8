package stack_test

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/stack"
)

func TestFold(t *testing.T) {
	const trace = `  net.Dial(is mentioned in a log)
  example.com/kv.(*Store).Put(0x1)
  	/src/kv/store.go:12 +0x1d
  net/http.HandlerFunc.ServeHTTP(...)
  	/go/src/net/http/server.go:2322
  net/http.(*conn).serve(0x2, {0x3, 0x4})
  	/go/src/net/http/server.go:2109 +0x665
  net/http.TestServe(0x5)
  	/go/src/net/http/serve_test.go:40 +0x2
  testing.tRunner(0x5, 0x6)
  	/go/src/testing/testing.go:1934 +0xea
  sync.(*Mutex).Lock(...)`
	const want = `  net.Dial(is mentioned in a log)
  example.com/kv.(*Store).Put(0x1)
  	/src/kv/store.go:12 +0x1d
  … net/http.(*conn).serve, and 1 more in the standard library
  net/http.TestServe(0x5)
  	/go/src/net/http/serve_test.go:40 +0x2
  … testing.tRunner
  sync.(*Mutex).Lock(...)`
	if got := strings.Join(stack.Fold(strings.Split(trace, "\n")), "\n"); got != want {
		t.Errorf("got:\n%s", got)
	}
}
