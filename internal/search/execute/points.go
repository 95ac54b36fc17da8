package execute

import (
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

// This file aims drawn steps at the crash points and failpoints that the search has tried least, and reports the points that the
// nodes pass.

// beginPoints discards the points that the nodes passed before the faults began, such as during their very first start, where no
// step can reach them. end reports the points that they have passed since.
func (x *Executor) beginPoints(failpoints []string) (end func()) {
	x.failpoints = failpoints
	x.journal.update(func(r *Report) {
		r.Points = make(point.Table)
		r.Points.Pass(point.Anywhere, fault.Failpoint, failpoints...)
	})
	for _, node := range x.Targets {
		x.early = append(x.early, x.Lenient.Points(node)...)
	}
	return func() {
		x.notePassed(point.Anywhere, x.Targets...)
		x.notePassedMessages()
	}
}

// notePassed reports the points that the nodes have passed since they were last queried.
func (x *Executor) notePassed(s point.Situation, nodes ...string) {
	if !x.drawn {
		return
	}
	for _, node := range nodes {
		passed := x.Lenient.Points(node)
		for _, kind := range []string{fault.KillAt, fault.PowerOffAt} {
			if slices.Contains(x.able[kind], node) {
				x.journal.update(func(r *Report) { r.Points.Pass(s, kind, passed...) })
			}
		}
	}
}

// aimAtPoints chooses what an armed step waits for.
func (x *Executor) aimAtPoints(s *step) {
	x.notePassed(point.Anywhere, x.resolve(s.Nodes)...)
	chance := x.chance(s)
	x.journal.update(func(r *Report) {
		tried := point.Sum(x.Points, r.Points)
		if s.Kind == fault.Failpoint {
			s.Args.Name = tried.PickOne(chance, s.Aim, s.Kind, x.failpoints)
			r.Points.Count(s.Aim, s.Kind, s.Args.Name)
			return
		}
		// The points that this trial has passed show which points its configuration has.
		expected := slices.AppendSeq(slices.Clone(x.early), maps.Keys(r.Points[point.Anywhere][s.Kind]))
		if starting := tried[point.Starting][s.Kind]; s.Aim == point.Recovering && len(starting) > 0 {
			expected = slices.Collect(maps.Keys(starting))
		}
		if unhit := tried.Unhit(s.Kind); s.Aim == point.Maintaining && len(unhit) > 0 { // otherwise the points of ordinary work would fire first
			expected = unhit
		}
		if picked := tried.Pick(chance, s.Aim, s.Kind, expected); picked != nil {
			s.Args = fault.Args{Point: strings.Join(picked, point.Or), At: 1}
		}
	})
}

// noteArmed records the outcome of an armed op.
func (x *Executor) noteArmed(s *step, op fault.Op, fired bool) {
	if !x.drawn {
		return
	}
	at, spent := op.Args.Name, strings.Split(op.Args.Point, point.Or)
	if fired && op.Kind != fault.Failpoint {
		at = x.Lenient.FiredAt(op.ID)
		spent = []string{at}
	}
	x.journal.update(func(r *Report) {
		if fired && at != "" {
			r.Points.Count(point.Anywhere, op.Kind, at)
		}
		switch planned := &r.Steps[s.index]; {
		case op.Args.Point == "":
		case planned.Aim != "": // the first of the step's nodes to get here, which is a crashed node if any has crashed
			if s.Aim != point.Anywhere { // which counts only crashes
				r.Points.Count(s.Aim, op.Kind, spent...)
			}
			planned.Aim, planned.Args.Point = "", spent[0]
		case fired && !slices.Contains(strings.Split(planned.Args.Point, point.Or), at):
			planned.Args.Point += point.Or + at
		}
	})
}
