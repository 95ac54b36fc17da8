package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/historyfile"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/check/verdict"
	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/nodeset"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/gotest/capture"
	"github.com/distkit/dist/internal/gotest/eventually"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/unattended"
)

const (
	// enough is the number of operations that Check lets run during faults that are still active, and
	// the number of answers that it wants in all.
	enough = 200
	// checkTime is what the checker may take.
	checkTime = time.Minute
	// maxLines is the length of a failure.
	maxLines = 25
)

// Check stops the workload, and fails the test unless the system kept its guarantees. Call it once,
// from the test's goroutine or a cleanup, after all fault schedules have ended. It has six steps:
//
//  1. If faults are still active, clients run for 200 more operations, or for one [Timeout].
//  2. Healing: all network, disk, clock, pause and failpoint faults in the cluster are undone.
//     Killed, stopped and crashed nodes are restarted, except with [NoRestart]. Late nodes stay
//     down, as do nodes of the test binary with no [dist.Node.Serve] function.
//  3. Liveness: the running nodes must become ready, and clients must complete a write and a read.
//  4. Convergence, if the adapter has State and several nodes are running.
//  5. The final read.
//  6. The verdict on the history, even if an earlier step failed.
//
// A node with damaged files may stay down, lag or return errors, but its answers are checked. If
// half or more of the nodes are damaged, the system need not serve at all.
//
// An invalid history fails the test with a counterexample, and an undecided one with "not checked".
// For a valid one, Check logs what it checked.
func (w *Workload) Check() {
	w.t.Helper()
	w.mu.Lock()
	again, ops := w.checked, len(w.log.Ops)
	w.checked = true
	w.wake()
	w.mu.Unlock()
	if w.report() {
		w.stop()
		return
	}
	if again {
		w.errorf("Check was already called: start a new workload for more faults")
		return
	}
	if w.ctx.Err() == nil && slices.ContainsFunc(w.faults.Spans(), func(s fault.Span) bool { return s.To.IsZero() }) {
		w.within(w.timeout, func() bool { return len(w.log.Ops) >= ops+enough })
	}

	ctx := context.WithoutCancel(w.ctx)
	var problems []error
	up, err := w.heal()
	if w.stop(); err == nil {
		err = w.recover(ctx, up)
	}
	if err == nil {
		serving := w.nodesThat(up, func(s *service) bool { return s.read })
		problems = append(problems, w.converge(up))
		err = w.readFinally(ctx, serving)
	}
	w.closeAll()
	if !w.report() {
		w.noteUnreached()
		w.conclude(slices.DeleteFunc(append(problems, w.excuse(err), unansweredSwaps(&w.log)), func(err error) bool { return err == nil }))
	}
}

// heal ends the faults, and returns the workload's running nodes when they are ready.
func (w *Workload) heal() (up []*dist.Node, err error) {
	w.t.Helper()
	long, cancel := eventually.Context(w.t, 24*time.Hour) // the configuration limits a restart
	defer cancel()
	if w.faults.Heal(long) != nil {
		return nil, errors.New("liveness: not checked: the faults could not be healed")
	}
	var servers []string
	if !w.noRestart {
		servers = w.faults.Servers()
	}
	restart := func(name string) error { return w.faults.Restart(long, name) }
	failed := w.faults.Revive(servers, restart)
	if failed == nil {
		intact := nodeset.Names(w.intact(w.nodes))
		stop := w.faults.KeepUp(long, slices.DeleteFunc(servers, func(name string) bool { return !slices.Contains(intact, name) }), restart)
		timeout := eventually.Patiently(w.t, w.liveness, func(ctx context.Context) bool {
			err = w.faults.Ready(unattended.With(ctx, w.fail), intact)
			return err == nil || ctx.Err() == nil
		})
		if err != nil {
			err = late(timeout, "not ready", fmt.Errorf("liveness: nodes did not become ready after healing: %w", err))
		}
		failed = stop()
	}
	if failed != nil {
		w.faults.Fail(failed)
		return nil, errors.New("liveness: a node did not restart")
	}
	if err != nil {
		return nil, err
	}
	var down []string
	for _, n := range w.nodes {
		if n.Running() {
			up = append(up, n)
		} else {
			down = append(down, n.Name())
		}
	}
	if up == nil {
		f := finding.Finding{Kind: finding.Unusable, Unanswered: finding.Since(finding.Now())}
		return nil, unavailable{f.Mark(errors.New("liveness: no node is running: restart them before Check"))}
	}
	if down != nil {
		capture.Notef(w.t, "dist: workload: checking without %s (down)", strings.Join(down, ", "))
	}
	return up, nil
}

// recover runs the clients until they have proved liveness, and the history has something to check.
func (w *Workload) recover(ctx context.Context, up []*dist.Node) error {
	w.addClients(len(w.nodes)) // the one node that serves may have had none
	w.run(ctx, recovering)
	var missing string
	intact, damaged := w.intact(up), w.damaged(up)
	timeout := eventually.Patiently(w.t, w.liveness, func(limit context.Context) bool {
		return w.until(limit, func() bool {
			missing = w.unserved(intact)
			return missing == ""
		}) || limit.Err() == nil
	})
	live := timeout == nil
	if live {
		w.within(w.patience(), func() bool {
			return w.answers >= enough && w.nodesThat(damaged, func(s *service) bool { return !s.read }) == nil
		})
	}
	w.stop()
	if live {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	details := w.lastErrors()
	if _, ok := w.firstWrite(); !ok {
		timeout.Unserved, details = true, details+w.lastWords()
	}
	timeout.Detail = w.refusals(finding.Gist(missing))
	return late(timeout, "no service", fmt.Errorf("liveness: %s within %s after healing (see workload.Liveness and Timeout)%s", missing, timeout.Within, details))
}

// unserved says what is missing for liveness; "" if nothing is. w.mu is held.
func (w *Workload) unserved(up []*dist.Node) string {
	switch {
	case !w.anyNode(func(s *service) bool { return s.wrote }):
		return "no client completed a write"
	case !w.anyNode(func(s *service) bool { return s.read }):
		return "no client completed a read"
	case w.everyNode:
		if idle := w.nodesThat(up, func(s *service) bool { return !s.wrote || !s.read }); idle != nil {
			return "no client completed a write and a read on " + strings.Join(idle, ", ")
		}
	}
	return ""
}

// nodesThat returns the names of the nodes whose service is such. w.mu is held, or no client runs.
func (w *Workload) nodesThat(nodes []*dist.Node, such func(*service) bool) (names []string) {
	for _, n := range nodes {
		if such(w.served[n.Name()]) {
			names = append(names, n.Name())
		}
	}
	return names
}

// converge compares the nodes' states, if the adapter has them.
func (w *Workload) converge(up []*dist.Node) error {
	w.t.Helper()
	intact := w.intact(up)
	if len(up) < 2 || len(intact) == 0 || !w.replicas.Load() {
		return nil
	}
	type state struct {
		applied uint64
		hash    string
	}
	t := &catcher{TB: w.t}
	history.Agree(t, w.liveness, append(intact, w.damaged(up)...), w.tolerating(func(ctx context.Context, n *dist.Node) (uint64, string, error) {
		c := w.all[slices.Index(w.nodes, n)]
		if err := c.connect(ctx); err != nil {
			return 0, "", err
		}
		s, err := invoke(ctx, c, comparing, w.patience(), func(ctx context.Context, adapter any) (s state, err error) {
			r, ok := adapter.(replica)
			if !ok {
				return s, fmt.Errorf("%T has no method State, unlike the adapters of other nodes", adapter)
			}
			s.applied, s.hash, err = r.State(ctx)
			return s, err
		})
		if err != nil {
			c.disconnect()
		}
		return s.applied, s.hash, err
	}))
	return t.err
}

// A catcher takes the failure of history.Agree, which has to share its lines with others.
type catcher struct {
	testing.TB
	err error
}

func (c *catcher) Errorf(format string, args ...any) {
	c.err = finding.Classify(finding.Assertion, args...).Text("convergence: " + strings.TrimPrefix(fmt.Sprintf(format, args...), "history: "))
}

// readFinally runs the final read for as long as it makes progress.
func (w *Workload) readFinally(ctx context.Context, serving []string) error {
	w.mu.Lock()
	w.gen.finish(serving)
	count, state := w.gen.progress()
	w.mu.Unlock()
	w.run(ctx, finishing)
	var timeout *eventually.Timeout
	for moved := true; moved && state != finished; {
		limit, before, was := w.liveness, count, state
		if state == lacking {
			limit = w.patience()
		}
		timeout = eventually.Patiently(w.t, limit, func(ctx context.Context) bool {
			moved = w.until(ctx, func() bool {
				count, state = w.gen.progress()
				return count > before || state > was
			})
			return moved || ctx.Err() == nil
		})
	}
	w.stop()
	w.mu.Lock()
	defer w.mu.Unlock()
	if timeout == nil || state != unfinished { // the system has answered, however overloaded the machine was
		return nil
	}
	for i := range w.log.Ops { // what has not been read is not lost
		w.log.Ops[i].Final = false
	}
	timeout.Detail = w.refusals("no progress")
	return late(timeout, "final read", fmt.Errorf("liveness: the final read made no progress within %s%s", timeout.Within, w.lastErrors()))
}

// noteUnreached logs the nodes that have never answered. They may be standbys, or be dialled wrongly.
func (w *Workload) noteUnreached() {
	w.t.Helper()
	for _, n := range w.nodes {
		answered := slices.ContainsFunc(w.log.Ops, func(op oplog.Op) bool { return op.Node == n.Name() && op.Outcome == oplog.OK })
		w.scope.Tally.Reach(n.Name(), answered)
		if failure := w.served[n.Name()].failure; failure != "" && !answered {
			capture.Notef(w.t, "dist: workload: %s never responded (see workload.EveryNode): %s", n.Name(), failure)
		}
	}
}

// unansweredSwaps returns an error if CompareAndSwap has never worked although Put has. Clients choose
// between the two at random, so that faults do not explain 20 errors of one beside 20 answers of the other.
func unansweredSwaps(l *oplog.Log) error {
	swaps, puts, failure := 0, 0, ""
	for i := range l.Ops {
		switch op := &l.Ops[i]; op.Steps[0].Func {
		case oplog.CAS, oplog.CASMiss:
			if op.Outcome == oplog.OK {
				return nil
			}
			swaps, failure = swaps+1, op.Error
		case oplog.Write:
			if op.Outcome == oplog.OK {
				puts++
			}
		}
	}
	if min(swaps, puts) < 20 {
		return nil
	}
	return finding.Finding{Kind: finding.Unusable}.Mark(fmt.Errorf("not checked: all %d calls of CompareAndSwap returned an error: fix or remove that method: %s", swaps, failure))
}

// conclude checks the history, and reports that together with the problems of the recovery.
func (w *Workload) conclude(problems []error) {
	w.t.Helper()
	ctx, cancel := eventually.Context(w.t, checkTime)
	defer cancel()
	began := time.Now()
	w.mu.Lock()
	w.log.Faults = historyfile.Faults(w.faults, w.began)
	w.mu.Unlock()
	c := verdict.Check(ctx, &w.log)
	w.mu.Lock()
	w.result = &c
	w.mu.Unlock()
	if c.Excused > 0 {
		w.scope.Tally.Excuse(excuse.UnansweredDequeue, c.Excused)
	}
	if c.Verdict == check.Valid && len(problems) == 0 {
		capture.Notef(w.t, "dist: workload: %s: valid: checked %s in %v (%s)", w.log.Workload, c.Checked, time.Since(began).Round(10*time.Microsecond), summarize(&w.log))
		return
	}
	// What a system refuses to serve, it has not lost. These checkers need a final read for their verdict.
	if c.Verdict == check.Unknown && len(problems) == 0 && w.excused && w.answers > 0 && ctx.Err() == nil && (w.log.Workload == "set" || w.log.Workload == "queue") {
		capture.Notef(w.t, "dist: workload: %s: no anomaly in %s, but %s", w.log.Workload, c.Checked, c.Reason)
		return
	}

	var parts []string
	if c.Verdict == check.Invalid {
		parts = append(parts, verdict.Explain(&w.log, c))
	}
	for _, err := range problems {
		parts = append(parts, err.Error())
	}
	switch {
	case c.Verdict == check.Unknown:
		parts = append(parts, "not checked: "+c.Reason+"\n"+summarize(&w.log))
	case c.Verdict == check.Valid:
		parts = append(parts, "the history itself has no anomaly: "+summarize(&w.log))
	}
	if faults := w.log.Faults; c.Verdict != check.Invalid && len(faults) > 0 {
		last := faults[len(faults)-1]
		parts = append(parts, fmt.Sprintf("the last fault: %s, from %v to %v", last.Text, last.From.Round(time.Millisecond), last.To.Round(time.Millisecond)))
	}
	if w.save != nil {
		parts = append(parts, w.saved())
	}
	if c.Verdict != check.Invalid { // an explanation names the workload itself
		parts[0] = w.log.Workload + ": " + parts[0]
	}
	capture.Errorf(w.t, "workload: %v", meaning(w.log.Workload, c, problems).Text(fit(parts, maxLines)))
}

// meaning says what a failed Check means to a trial of explore.Run.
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
		if all = append(all, f); f.Kind > worst.Kind || f.Kind == worst.Kind && f.Load == load.Calm {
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
func (w *Workload) saved() string {
	file, err := w.save()
	if err != nil {
		return "the history was not saved: " + brief(err)
	}
	if strings.ContainsAny(file, " \t'\"$&()*;<>?[]`|#") {
		file = "'" + strings.ReplaceAll(file, "'", `'\''`) + "'"
	}
	model := ""
	if w.log.Model != "" {
		model = " -model " + w.log.Model
	}
	return fmt.Sprintf("check the saved history again: go tool distkit check -workload %s%s %s", w.log.Workload, model, file)
}

// fit joins texts in at most limit lines. Each keeps its first line, and earlier ones get the rest first.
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

// summarize counts operations by outcome, and those that overlap a fault.
func summarize(l *oplog.Log) string {
	reach := make([]time.Duration, len(l.Faults)) // the latest end of the faults up to each
	for i, f := range l.Faults {
		reach[i] = max(f.To, reach[max(i-1, 0)])
	}
	var outcomes [3]int
	during := 0
	for i := range l.Ops {
		op := &l.Ops[i]
		outcomes[op.Outcome]++
		if n := sort.Search(len(reach), func(i int) bool { return l.Faults[i].From > op.Return }); n > 0 && reach[n-1] >= op.Call {
			during++
		}
	}
	text := fmt.Sprintf("%d ok, %d failed, %d indeterminate; ", outcomes[oplog.OK], outcomes[oplog.Failed], outcomes[oplog.Indeterminate])
	switch {
	case len(l.Faults) == 0:
		return text + "there was no fault"
	case !slices.ContainsFunc(l.Ops, func(op oplog.Op) bool {
		return op.Outcome == oplog.OK && op.Return <= reach[len(reach)-1] && slices.ContainsFunc(op.Steps, writes)
	}):
		return text + "the faults had nothing to destroy, because no write was acknowledged before their end: call Await(1) first"
	case during == 0:
		return text + "no operation ran during a fault: hold faults with Await"
	}
	return text + fmt.Sprintf("%d ran during faults", during)
}
