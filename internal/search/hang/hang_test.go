package hang

import (
	"slices"
	"testing"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/nodeset"
)

func TestDescribeWaits(t *testing.T) {
	goroutine := func(state, function string) string {
		return "goroutine 7 [" + state + "]:\nsync.wait()\n\t/go/sync/wait.go:1 +0x1\n" + function + "()\n\t/src/kv.go:12 +0x1\n\n"
	}
	idle := goroutine("IO wait", "main.serve") + goroutine("select", "net/http.loop")
	locked := goroutine("sync.Mutex.Lock, 2 minutes", "main.put")
	got := Waits(map[string]string{"node-1": idle, "node-2": idle + locked + locked, "node-3": ""})
	want := []string{
		"node-2: main.put waits for a lock at kv.go:12",
		nodeset.Format([]string{"node-1", "node-2"}) + ": main.serve waits for I/O at kv.go:12",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMainGoroutineIsNotATest(t *testing.T) {
	const dump = `goroutine 1 [chan receive]:
testing.tRunner()
	/go/testing/testing.go:1 +0x1
testing.runTests()
	/go/testing/testing.go:2 +0x1
main.main()
	_testmain.go:228 +0x1

goroutine 7 [chan receive]:
example.com/kv/v2.TestPut()
	/src/kv_test.go:12 +0x1
testing.tRunner()
	/go/testing/testing.go:1 +0x1
`
	if got, want := Tests(stack.Parse(dump)), "\nit is at kv_test.go:12, in kv/v2.TestPut"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
