package lifecycle

import (
	"context"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A process is a process that a node has run during a lease.
type process struct {
	node string
	*supervisor.Process
}

// End ends the lease, and reports what happened to the nodes. Nodes of the test binary exit or, if keep is true, may stay for
// another test. Programs and shared nodes keep running. A second End reports nothing.
func (t *Tenancy) End(ctx context.Context, keep bool) (r lease.Report) {
	t.mu.Lock()
	again := t.ended
	t.ended = true
	t.mu.Unlock()
	if again {
		return r
	}
	c := t.cluster
	retired := make(map[*supervisor.Process]bool)
	hub := c.hub.Load()
	endsNodes := hub != nil && !t.shared
	if t.cancel(); endsNodes {
		c.retire(ctx, retired) // first: Close fails the barriers at which served functions wait
	} else if hub != nil {
		c.hub.Store(hub.Interim())
	}
	if hub != nil {
		hub.Close()
	}
	t.active.Wait()

	ends := make([]lease.Report, len(c.nodes))
	if endsNodes {
		c.retire(ctx, retired) // again, for processes that an operation has started or resumed meanwhile
		keep = keep && c.Request.IsReusable()
		stays := keep && c.resetBinaries(ctx)
		if c.isIdleBinary.Store(stays); keep && !stays {
			r.Replaced = len(c.nodes)
		}
		each(c.nodes, func(i int) error {
			if !stays {
				ends[i] = c.nodes[i].runner.EndLease(ctx, c.nodes[i].supervisor)
			}
			return nil
		})
	} else if hub != nil {
		each(c.nodes, func(i int) error {
			ends[i] = c.nodes[i].runner.EndTurn(ctx, c.nodes[i].supervisor)
			return nil
		})
	}
	var wg sync.WaitGroup
	for _, n := range c.nodes {
		// What other tests do to a shared node is not this test's concern, and a node of the test binary has just answered.
		if !t.shared && n.Group.Program != nil && n.supervisor.Current().Running() {
			wg.Go(func() { n.supervisor.Settle(ctx) })
		}
	}
	wg.Wait()
	r.Left = c.sweep()
	for i, n := range c.nodes { // assertions come first: a broken one may have caused a crash
		c.assertions(ctx, n, t.marks[i].broken, t.holder.Who, &r)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, n := range c.nodes {
		r.Problems = append(r.Problems, ends[i].Problems...)
		t.review(n, t.marks[i], &r)
	}
	r.Problems = append(r.Problems, t.witness.Review()...)
	return r
}

// endIdle ends nodes of the test binary that have outlasted their tests, as the lease of other nodes would. It returns the problems
// that fail the run: those of their cleanups, and whatever has happened since their last test.
func (c *Cluster) endIdle(ctx context.Context) []lease.Problem {
	last := *c.Request
	last.Shared, last.Who, last.Test = false, "the tests that share cluster "+c.ID, c.Recorder.Test()
	ctx, cancel := WithLimit(ctx, last.Binary.Stop)
	defer cancel()
	_, t := c.Lease(&last)
	return slices.DeleteFunc(t.End(ctx, false).Problems, func(p lease.Problem) bool { return !p.Fails })
}

// retire tells the processes that are not yet in told that the errors of their served functions no
// longer count, and adds them.
func (c *Cluster) retire(ctx context.Context, told map[*supervisor.Process]bool) {
	var wg sync.WaitGroup
	hub := c.hub.Load()
	for i, n := range c.nodes {
		if p := n.supervisor.Current(); hub.Serves(i) && !p.Paused() && !told[p] {
			told[p] = true
			wg.Go(func() { hub.Retire(ctx, i) })
		}
	}
	wg.Wait()
}

// review adds to a report the exits, recovered panics and races of a node since a mark, and marks its whole log as reviewed.
// t.mu is held.
func (t *Tenancy) review(n *node, since mark, r *lease.Report) {
	n.reviewed.Store(engine.LogSize(n.supervisor.LogFile()))
	races := n.newRaces(since.log) // they are charged to this lease even if the process serves another
	processes := since.cursor.Processes()
	for i, p := range processes {
		t.processes = append(t.processes, process{n.Name, p})
		e := p.Exit()
		if e == nil || n.Request.TakesTurns() && n.judged.Swap(e) == e {
			continue
		}
		if note := e.Note(); note != "" {
			r.Notes = append(r.Notes, note)
		}
		end := n.ending(e, t.holder)
		end.Raced, end.Restarted = races != nil && e.Status.Code == nodeproto.ExitRace, i < len(processes)-1
		r.Problems = append(r.Problems, t.witness.Report(end)...)
	}
	for _, end := range n.recoveredPanics(processes, since.log, t.holder) {
		r.Problems = append(r.Problems, t.witness.Report(end)...)
	}
	for _, race := range races {
		for i, line := range race {
			race[i] = diagnostics.Printable(line)
		}
		f := diagnostics.Failure{Phase: diagnostics.PhaseCall, Code: diagnostics.NodeRace, Op: "trust the result of " + t.holder.Who, Log: race}
		if p := n.supervisor.Current(); p != nil && !p.Running() {
			f.Exit, f.PID = new(p.Exit().Status), p.Exit().PID
		}
		r.Problems = append(r.Problems, lease.Problem{Node: n.Name, Diagnosis: n.supervisor.Diagnose(f), Fails: true})
	}
	if n.Disk != nil {
		// Any request finds out whether the disk's server has died. The node has only seen ECONNABORTED.
		if _, err := n.Disk.Hits(0); err != nil {
			r.Notes = append(r.Notes, n.Name+": "+err.Error())
		}
	}
}

// maxRaces limits how many race reports of one node are read. Each of the node's processes may repeat the same races.
const maxRaces = 200

// newRaces returns the race detector's reports after an offset in the node's log.
func (n *node) newRaces(from int64) [][]string {
	if !n.Request.Flags.Has("-race") {
		return nil
	}
	if n.Request.AllRaces {
		return n.raceReports(from, maxRaces)
	}
	return n.raceReports(from, 1)
}

// raceReports returns the race detector's first reports after an offset in the node's log, or nil.
func (n *node) raceReports(from int64, most int) [][]string {
	if !n.Request.Flags.Has("-race") {
		return nil
	}
	return crashlog.RaceReports(n.supervisor.LogFile(), from, most)
}

// Exited returns the processes of an ended lease that have exited by now, each with the exit status that the operating system
// reported.
func (t *Tenancy) Exited() (all []lease.Process) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.processes {
		if !p.Running() {
			all = append(all, lease.Process{Node: p.node, PID: p.Node.PID(), Exit: p.Node.Exit()})
		}
	}
	return all
}
