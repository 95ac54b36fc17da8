package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/events"
)

// Limits for one page. A note says how much was left out.
const (
	maxHistories = 20
	maxAnomalies = 20 // per history
)

// A pageHistory is a saved history as the template in history.html shows it.
type pageHistory struct {
	Test  int // index in Analysis.Tests; -1: none
	Event *Event
	Shift string // the offset added to its times, if another history defines the test's clock
	Note  string // why it, or a part of it, is not drawn

	Model     string
	Counts    string // of operations, by outcome
	Witnesses []witness
	Chart     *chart // nil without operations
}

// historiesOf reads the histories that a run's events refer to, starting with the failed tests. dir is
// the run's directory. Only one history is in memory at a time.
func historiesOf(r *Run, a *Analysis, dir string) (histories []pageHistory) {
	for i := range r.Events {
		if e := &r.Events[i]; e.Kind == events.History {
			histories = append(histories, pageHistory{Test: a.test[i], Event: e})
		}
	}
	slices.SortStableFunc(histories, func(x, y pageHistory) int { return cmp.Compare(uint(x.Test), uint(y.Test)) }) // -1 last
	for i := range histories {
		h := &histories[i]
		if i >= maxHistories {
			h.Note = fmt.Sprintf("The history is not shown: a page holds at most %d.", maxHistories)
			continue
		}
		log, anomalies, err := oplog.ReadSaved(dir, h.Event.File)
		if err != nil {
			h.Note = "The history is not shown: " + oneLine(err.Error())
			continue
		}
		if h.Test >= 0 && h.Event.At != a.Tests[h.Test].Zero {
			by := h.Event.At - a.Tests[h.Test].Zero
			shift(log, by)
			h.Shift = seconds(by)
		}
		if len(anomalies) > maxAnomalies {
			h.Note = fmt.Sprintf("Only the first %d of %d anomalies are shown.", maxAnomalies, len(anomalies))
			anomalies = anomalies[:maxAnomalies]
		}
		for _, anomaly := range anomalies {
			h.Witnesses = append(h.Witnesses, witnessOf(log, anomaly))
		}
		var n [outcomes]int
		for i := range log.Ops {
			if o := &log.Ops[i]; o.IsRequest() {
				n[o.Outcome]++
			}
		}
		h.Counts = fmt.Sprintf("%d ok, %d failed, %d indeterminate", n[oplog.OK], n[oplog.Failed], n[oplog.Indeterminate])
		h.Model, h.Chart = oneLine(log.Model), chartOf(log)
		if h.Chart != nil && len(anomalies) > 0 { // mark only the first anomaly; more would hide the faults
			h.Chart.Anomaly = spanOf(log, anomalies[0])
		}
	}
	return histories
}

// shift adds an offset to all times in a history.
func shift(log *oplog.Log, by time.Duration) {
	for i := range log.Ops {
		log.Ops[i].Call += by
		log.Ops[i].Return += by
	}
	for i := range log.Faults {
		log.Faults[i].From += by
		log.Faults[i].To += by
	}
}

// oneLine makes a text from a history file short and safe to show.
func oneLine(s string) string { return firstLine(printable(s)) }
