package report

import (
	"math"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

const (
	outcomes       = 3 // the number of oplog.Outcome values
	minBuckets     = 20
	maxBuckets     = 400
	opsPerBucket   = 50 // on average, between those limits
	maxChartFaults = 2000
)

// A chart is the data that charts.js plots for a history. Its size does not depend on the number of
// operations, because they are counted in buckets of equal length. Times are in seconds.
type chart struct {
	From       float64       `json:"from"`
	To         float64       `json:"to"`
	Series     []chartSeries `json:"series"` // one series for each outcome that occurs
	Faults     []chartSpan   `json:"faults"`
	Anomaly    *chartSpan    `json:"anomaly,omitempty"`
	MoreFaults int           `json:"-"`
}

// A chartSeries has one number for each bucket. An operation's latency counts in the bucket of its
// call, and 0 stands for a bucket without calls. For the rate, per second, an operation counts in
// the bucket in which it ended.
type chartSeries struct {
	Outcome string    `json:"outcome"`
	Rate    []float32 `json:"rate"`
	Median  []float32 `json:"median"`
	P99     []float32 `json:"p99"`
	Max     []float32 `json:"max"`
}

type chartSpan struct {
	Text string  `json:"text"`
	From float64 `json:"from"`
	To   float64 `json:"to"`
}

// chartOf aggregates a history. It returns nil for a history without operations.
func chartOf(log *oplog.Log) *chart {
	if len(log.Ops) == 0 {
		return nil
	}
	c := &chart{From: math.Inf(1), To: math.Inf(-1), Faults: []chartSpan{}}
	for i := range log.Ops {
		o := &log.Ops[i]
		c.From, c.To = min(c.From, o.Call.Seconds()), max(c.To, endOf(o).Seconds())
	}
	c.To = max(c.To, c.From+0.001)
	n := min(max(len(log.Ops)/opsPerBucket, minBuckets), maxBuckets)
	width := (c.To - c.From) / float64(n)
	bucket := func(t time.Duration) int { return min(int((t.Seconds()-c.From)/width), n-1) }

	for _, outcome := range [outcomes]oplog.Outcome{oplog.OK, oplog.Failed, oplog.Indeterminate} {
		latencies, ended, found := make([][]float32, n), make([]int, n), false
		for i := range log.Ops {
			if o := &log.Ops[i]; o.Outcome == outcome && o.IsRequest() {
				found = true
				ended[bucket(endOf(o))]++
				if b := bucket(o.Call); o.Return > o.Call { // a log scale has no 0
					latencies[b] = append(latencies[b], float32((o.Return - o.Call).Seconds()))
				}
			}
		}
		if !found {
			continue
		}
		s := chartSeries{Outcome: outcome.String()}
		for b, l := range latencies {
			slices.Sort(l)
			s.Rate = append(s.Rate, float32(float64(ended[b])/width))
			s.Median, s.P99, s.Max = append(s.Median, percentile(l, 50)), append(s.P99, percentile(l, 99)), append(s.Max, percentile(l, 100))
		}
		c.Series = append(c.Series, s)
	}

	faults := log.Faults[:min(len(log.Faults), maxChartFaults)]
	c.MoreFaults = len(log.Faults) - len(faults)
	for _, f := range faults {
		c.Faults = append(c.Faults, chartSpan{oneLine(f.Text), f.From.Seconds(), f.To.Seconds()})
	}
	return c
}

// spanOf returns the time of an anomaly: from the first call to the last return of its operations.
func spanOf(log *oplog.Log, a oplog.Anomaly) *chartSpan {
	if len(a.Ops) == 0 {
		return nil
	}
	s := &chartSpan{"anomaly: " + oneLine(a.Name), math.Inf(1), math.Inf(-1)}
	for _, i := range a.Ops {
		s.From, s.To = min(s.From, log.Ops[i].Call.Seconds()), max(s.To, endOf(&log.Ops[i]).Seconds())
	}
	return s
}

// percentile returns the nearest-rank percentile of sorted values, or 0 if there are none.
func percentile(sorted []float32, p int64) float32 {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[(int64(len(sorted))*p-1)/100]
}
