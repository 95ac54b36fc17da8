package clients

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/load"
)

const (
	// checkTime is the checker's timeout.
	checkTime = time.Minute
	// maxLines is the maximum length of a failure message.
	maxLines = 25
)

// conclude checks the history, and reports the result together with the problems of the recovery.
func (d *Driver) conclude(problems []error) (passed bool) {
	d.t.Helper()
	began := time.Now()
	d.mu.Lock()
	d.addFaults(&d.log)
	d.mu.Unlock()
	var c check.Conclusion
	var expired bool
	starved := Decide(d.t, checkTime, func(ctx context.Context) {
		c = d.Checker.Check(ctx, &d.log)
		expired = ctx.Err() != nil
	})
	d.mu.Lock()
	d.result = &c
	d.mu.Unlock()
	if c.Excused > 0 {
		d.scope.Tally.Excuse(excuse.Use{Name: d.Excuse.Name, Count: c.Excused})
	}
	if c.Verdict == check.Valid && len(problems) == 0 {
		capture.Notef(d.t, "dist: workload: %s: valid: checked %s in %v (%s)", d.Name, c.Checked, time.Since(began).Round(10*time.Microsecond), summarize(&d.log))
		return true
	}
	// Data that a system refuses to serve does not count as lost.
	onlyInconclusive := c.Verdict == check.Unknown && len(problems) == 0
	finalReadExcused := onlyInconclusive && d.excused && d.NeedsFinalRead
	if finalReadExcused && d.rec.Answers > 0 && !expired {
		capture.Notef(d.t, "dist: workload: %s: no anomaly in %s, but %s", d.Name, c.Checked, c.Reason)
		return true
	}

	f := meaning(d.Name, c, problems)
	if c.Verdict == check.Invalid && len(c.Anomalies) > 0 {
		for _, i := range c.Anomalies[0].Ops {
			f.ShownAt = max(f.ShownAt, finding.At(d.began.Add(max(d.log.Ops[i].Call, d.log.Ops[i].Return))))
		}
	}
	if onlyInconclusive && !c.Mistake && (starved || d.rec.Stunted()) {
		f, c.Reason = Starved, c.Reason+Overloaded
	}
	var parts []string
	if c.Verdict == check.Invalid {
		parts = append(parts, d.Checker.Explain(&d.log, c))
	}
	for _, err := range problems {
		parts = append(parts, err.Error())
	}
	switch {
	case c.Verdict == check.Unknown:
		parts = append(parts, "not checked: "+c.Reason+"\n"+summarize(&d.log))
	case c.Verdict == check.Valid:
		parts = append(parts, "the history itself has no anomaly: "+summarize(&d.log))
	}
	if faults := d.log.Faults; c.Verdict != check.Invalid && len(faults) > 0 {
		last := faults[len(faults)-1]
		parts = append(parts, fmt.Sprintf("the last fault: %s, from %v to %v", last.Text, last.From.Round(time.Millisecond), last.To.Round(time.Millisecond)))
	}
	if d.save != nil {
		parts = append(parts, d.saved())
	}
	if c.Verdict != check.Invalid { // an explanation names the workload itself
		parts[0] = d.Name + ": " + parts[0]
	}
	eventually.Error(d.t, f.Text("workload: "+fit(parts, maxLines)))
	return false
}

// meaning returns the finding that a failed Check reports to a trial of explore.Run.
func meaning(workload string, c check.Conclusion, problems []error) finding.Finding {
	if c.Mistake && c.Verdict != check.Invalid {
		return finding.Finding{Kind: finding.Unusable}
	}
	var all []finding.Finding
	if c.Verdict == check.Invalid {
		for _, a := range c.Anomalies {
			all = append(all, finding.Anomaly(workload, a.Name))
		}
	}
	worst := finding.New(finding.Unknown, workload+": not checked")
	for _, err := range problems {
		f := finding.Classify(finding.Unknown, err)
		all = append(all, f)
		winsTie := f.Kind == worst.Kind && f.Load == load.Calm
		if f.Kind > worst.Kind || winsTie {
			worst = f
		}
	}
	if c.Verdict == check.Invalid {
		worst = all[0]
	}
	worst.Also = all
	return worst
}

// saved saves the history, and returns a line that says how to check it again.
func (d *Driver) saved() string {
	file, err := d.save()
	if err != nil {
		return "the history was not saved: " + brief(err)
	}
	return d.Checker.Recheck(&d.log, file)
}

// fit joins texts in at most limit lines. Each text keeps its first line, and the remaining lines go to earlier texts first.
func fit(parts []string, limit int) string {
	var all []string
	spare := limit - len(parts)
	for _, part := range parts {
		lines := strings.Split(strings.TrimRight(part, "\n"), "\n")
		more := min(len(lines)-1, spare)
		if more < len(lines)-1 {
			lines[more] += " …"
		}
		all, spare = append(all, lines[:1+more]...), spare-more
	}
	return strings.Join(all, "\n")
}

// summarize counts requests by outcome, and those that overlap a fault.
func summarize(l *oplog.Log) string {
	reach := make([]time.Duration, len(l.Faults)) // the latest end of the faults up to each
	for i, f := range l.Faults {
		reach[i] = max(f.To, reach[max(i-1, 0)])
	}
	var outcomes [3]int
	during, failure := 0, ""
	for i := range l.Ops {
		op := &l.Ops[i]
		if !op.IsRequest() {
			continue
		}
		outcomes[op.Outcome]++
		if op.Outcome == oplog.Indeterminate {
			failure = op.Error
		}
		if n := sort.Search(len(reach), func(i int) bool { return l.Faults[i].From > op.Return }); n > 0 && reach[n-1] >= op.Call {
			during++
		}
	}
	text := fmt.Sprintf("%d ok, %d failed, %d indeterminate; ", outcomes[oplog.OK], outcomes[oplog.Failed], outcomes[oplog.Indeterminate])
	switch {
	case len(l.Faults) == 0 && failure != "":
		return text + "there was no fault to explain errors such as: " + failure
	case len(l.Faults) == 0:
		return text + "there was no fault"
	case !slices.ContainsFunc(l.Ops, func(op oplog.Op) bool {
		return op.Outcome == oplog.OK && op.Return <= reach[len(reach)-1] && slices.ContainsFunc(op.Steps, oplog.Step.Writes)
	}):
		return text + "the faults had nothing to destroy, because no write was acknowledged before their end: call Await(1)(ctx) first"
	case during == 0:
		return text + "no operation ran during a fault: call Await while a fault is active"
	}
	return text + fmt.Sprintf("%d ran during faults", during)
}
