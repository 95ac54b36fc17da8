package testcode

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/stack"
)

func TestPlace(t *testing.T) {
	const test = "example.com/kv.TestKV kv_test.go"
	for want, stacks := range map[string][]string{
		"kv_test.go:1": {
			test,
			"github.com/stretchr/testify/assert.Eventually assertions.go, github.com/stretchr/testify/require.Eventually require.go, " + test,
		},
		"clock.go:1": {
			"example.com/kv/internal/ztest.Sleep clock.go, " + test,
			"example.com/kv/testutil.Wait clock.go",
			"example.com/kv/mocks.Wait clock.go",
			"example.com/kv.(*FakeClock).Add clock.go, " + test,
			"example.com/clock.gosched clock.go, example.com/clock.(*Mock).Add mock.go, " + test,
		},
		"": {
			"example.com/kv.(*Lease).renew lease.go, " + test,
			"example.com/kv.(*Lease).renew lease.go, example.com/kv.(*fakeStore).Put kv_test.go",
			"example.com/kv.(*Lease).renew lease.go, example.com/kv/testutil.Start start.go, " + test,
			"example.com/test/lease.Renew lease.go, " + test,
			"testing.highPrecisionTimeNow testing_other.go, " + test,
			"example.com/contest.Judge judge.go",
			"net/http.(*Transport).dial transport.go, " + test,
			"example.com/kv.Retry retry.go, github.com/stretchr/testify/assert.Eventually assertions.go",
		},
	} {
		for _, calls := range stacks {
			var frames []stack.Frame
			for call := range strings.SplitSeq(calls, ", ") {
				function, file, _ := strings.Cut(call, " ")
				frames = append(frames, stack.Frame{Function: function, File: "/src/" + file, Line: 1})
			}
			if got := Place(frames); got != want {
				t.Errorf("%s: got %q, want %q", calls, got, want)
			}
		}
	}
}
