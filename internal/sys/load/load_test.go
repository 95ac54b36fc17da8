package load

import (
	"testing"
	"time"
)

func TestJudge(t *testing.T) {
	const node, helper, limit = 2, 3, 10 * time.Second
	const ms = time.Millisecond
	for _, test := range []struct {
		name    string
		seconds int
		// What is added in each second.
		threads              []thread
		throttled, ioStalled time.Duration
		want                 State
	}{
		{"asleep on a busy machine", 10, []thread{{pid: node, ran: ms, waited: 20 * ms}}, 0, 900 * ms, Calm},
		{"busy", 10, []thread{{pid: node, ran: 900 * ms, waited: 100 * ms}}, 0, 0, Calm},
		{"many threads that each wait a little", 10, []thread{{pid: helper, ran: 800 * ms, waited: 200 * ms}, {pid: helper, ran: 800 * ms, waited: 200 * ms}}, 0, 0, Calm},
		{"a node waits", 10, []thread{{pid: node, ran: 200 * ms, waited: 800 * ms}}, 0, 0, Starved},
		{"a helper waits", 10, []thread{{pid: node}, {pid: helper, ran: 200 * ms, waited: 800 * ms}}, 0, 0, Starved},
		{"a node has had the limit's worth", 40, []thread{{pid: node, ran: 300 * ms, waited: 700 * ms}}, 0, 0, Calm},
		{"only a helper has", 40, []thread{{pid: node}, {pid: helper, ran: 300 * ms, waited: 700 * ms}}, 0, 0, Starved},
		{"throttled in turn", 10, []thread{{pid: node, ran: 50 * ms, waited: 300 * ms}, {pid: helper, ran: 50 * ms, waited: 300 * ms}}, 900 * ms, 0, Starved},
		{"asleep beside a throttled neighbor", 10, []thread{{pid: node, ran: ms, waited: 20 * ms}}, 900 * ms, 0, Calm},
		{"a slow disk", 10, []thread{{pid: node, blocked: true}}, 0, 900 * ms, Starved},
		{"blocked, and no disk is slow", 10, []thread{{pid: node, blocked: true}}, 0, 0, Calm},
		{"too few samples", 3, []thread{{pid: node, waited: time.Second}}, 0, 0, Unmeasured},
	} {
		began := time.Now()
		h, before := history{{at: began}}, reading{}
		for second := 1; second <= test.seconds; second++ {
			n := time.Duration(second)
			now := reading{threads: make(map[int]thread), quotas: map[string]throttling{"/": {n * test.throttled, n * time.Second}}, ioStalled: n * test.ioStalled}
			for tid, each := range test.threads {
				now.threads[tid] = thread{each.pid, n * each.ran, n * each.waited, each.blocked}
			}
			h, before = append(h, sample{began.Add(n * time.Second), h[len(h)-1].lost + now.lostSince(before, time.Second)}), now
		}
		if got := h.judge(limit, before.cpu()[node]); got != test.want {
			t.Errorf("%s: the state is %d, want %d", test.name, got, test.want)
		}
	}
}
