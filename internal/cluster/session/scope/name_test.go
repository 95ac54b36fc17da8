package scope

import (
	"slices"
	"testing"

	"github.com/distkit/dist/internal/failure/stack"
)

func TestIdentify(t *testing.T) {
	for _, test := range []struct{ name, path, top string }{
		// Wrappers do not depend on which tests are running.
		{"TestOther", "TestOther", "TestOther"},
		{"TestOther/a_case/#01", "TestOther/a_case/#01", "TestOther"},
		{"BenchmarkOther/small", "BenchmarkOther/small", "BenchmarkOther"},
		// Specs belong to the test that runs them.
		{"a total grows", "TestIdentify/a_total_grows", "TestIdentify"},
		{"TestServer reads a/b", "TestIdentify/TestServer_reads_a_b", "TestIdentify"},
		{"", "TestIdentify", "TestIdentify"},
	} {
		if id := Identify(named{t, test.name}); id.Path != test.path || id.Top != test.top {
			t.Errorf("%q has path %q and top %q, want %q and %q", test.name, id.Path, id.Top, test.path, test.top)
		}
	}
}

func TestRunningTests(t *testing.T) {
	paused := make(chan bool)
	t.Run("a subtest", func(t *testing.T) {
		go func() { paused <- slices.Equal(runningTests(string(stack.All())), []string{"TestRunningTests"}) }()
		if !<-paused {
			t.Errorf("%q run:\n%s", runningTests(string(stack.All())), stack.All())
		}
	})
	const text = `goroutine 7 [chan receive]:
testing.(*T).Parallel(0xc)
	/go/src/testing/testing.go:1 +0x1
example.com/kv.TestPaused(0xc)
	/kv/a_test.go:1 +0x1
testing.tRunner(0xc, 0xd)
	/go/src/testing/testing.go:1 +0x1

goroutine 9 [runnable]:
testing.tRunner.func1()
	/go/src/testing/testing.go:1 +0x1
runtime.Goexit()
	/go/src/runtime/panic.go:1 +0x1
testing.(*common).SkipNow(0xc)
	/go/src/testing/testing.go:1 +0x1
example.com/kv.TestSkipped(0xc)
	/kv/kv_test.go:1 +0x1
testing.tRunner(0xc, 0xd)
	/go/src/testing/testing.go:1 +0x1

goroutine 8 [chan receive]:
gopkg.in/kv%2ev2.TestPut.func1.2(0xc)
	/kv/a_test.go:1 +0x1
testing.tRunner(0xc, 0xd)
	/go/src/testing/testing.go:1 +0x1
`
	if got := runningTests(text); !slices.Equal(got, []string{"TestPut"}) {
		t.Errorf("%q run", got)
	}
}
