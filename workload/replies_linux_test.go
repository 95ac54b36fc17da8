package workload_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

// Writes take effect although their clients see a timeout or a reset. That is no anomaly.
//
//dist:nodes=1 program=kv
func TestLostReplies(t *testing.T) {
	t.Parallel()
	c, j := dist.Require(t), &judge{TB: t}
	w := workload.Register(j, c, dialKV, workload.Timeout(20*time.Millisecond))
	nemesis.Run(t, c, nemesis.Options{Rounds: 4, Lasting: [2]time.Duration{10 * time.Millisecond, 60 * time.Millisecond}, After: w.Await(200)},
		nemesis.LostReplies(nemesis.Any), nemesis.CutClient(nemesis.Any))
	c.Client().Link(c.Node(0)).Replies().Sever() // for Check to heal
	w.Check()
	if j.want(); !regexp.MustCompile(`valid: .* 0 failed, [1-9]\d* indeterminate`).MatchString(j.logs.String()) {
		t.Errorf("want a valid history with unknown outcomes:\n%s", &j.logs)
	}
}
