package workload_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/finding"
)

//dist:nodes=1
func TestPanicAfterAnswers(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	for good, want := range map[int32]finding.Kind{0: finding.Unusable, 100: finding.Assertion} {
		j := &classifier{judge: &judge{TB: t}}
		var reads atomic.Int32
		w := register(j, c, hooked{RegisterClient: adapter{primary: c.Node(0)}, before: func(write bool) error {
			var answer []error
			if !write && reads.Add(1) > good {
				return answer[0]
			}
			return nil
		}})
		w.Await(1 << 30)(t.Context()) // until it breaks
		w.Check()
		j.want("the adapter panicked", "index out of range")
		if j.Kind != want || strings.Contains(j.Released, "TestPanicAfterAnswers.func1 (adapter_test.go:") != (good > 0) {
			t.Errorf("after %d good reads: %+v", good, j.Finding)
		}
	}
}
