package execute

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// A Report describes what an Executor has done so far.
type Report struct {
	Steps         []faultplan.Step // ready for a replay: with the file patterns and the sites that were chosen for them
	Results       []trial.Step     // one for each step
	Reached       int              // how many steps were reached; later steps did not even wait for their triggers
	Hits          map[string]int64 // by faultplan.ActionKey, for each action that had a step: the number of calls that succeeded
	Points        point.Table      // the points that drawn steps have passed and hit
	Outage        time.Duration    // the longest outage
	Excuses       []excuse.Use
	EvidenceItems evidence.List
}

// Report returns what has been done so far. It can be called while steps are running, in case they never end.
func (x *Executor) Report() Report {
	x.journal.mu.Lock()
	defer x.journal.mu.Unlock()
	r := x.journal.report
	r.Steps, r.Results, r.Hits = slices.Clone(r.Steps), slices.Clone(r.Results), maps.Clone(r.Hits)
	r.Excuses = slices.Clone(r.Excuses)
	r.Points = point.Sum(r.Points)
	r.EvidenceItems = r.EvidenceItems.With(x.evidenceOfTraffic(r.Steps[:r.Reached])...)
	for i := range r.Steps {
		s := &r.Steps[i]
		if s.Aim != "" { // it was skipped, or is still armed
			s.Aim = ""
			s.Args.Point, _, _ = strings.Cut(s.Args.Point, point.Or)
			s.Args.Message, _, _ = strings.Cut(s.Args.Message, point.Or)
		}
		if s.Args.Files == faultplan.AnyFile { // it has not chosen its files
			s.Args.Files = ""
		}
	}
	return r
}

// evidenceOfTraffic returns an item if some drawn steps break the network between nodes with ports. Kills hit even nodes that nobody talks to,
// so a load with a wrong address would pass otherwise.
func (x *Executor) evidenceOfTraffic(steps []faultplan.Step) evidence.List {
	proxy, err := x.Lenient.Proxy()
	onLinks := slices.ContainsFunc(steps, func(s faultplan.Step) bool {
		return s.Kind != faultplan.Wait && fault.Lookup(s.Kind).Layer == fault.Network
	})
	hasPorts := slices.ContainsFunc(x.Lenient.Nodes(), func(n fault.Node) bool { return n.HasPorts })
	if err != nil || !onLinks || !x.drawn || !hasPorts {
		return nil
	}
	return evidence.List{evidence.Idle.Item("ports", proxy.Meter().IsUsed(), evidence.Chance, "nothing was ever sent to the address of a node")}
}

// A journal is the Report that concurrent steps write to.
type journal struct {
	mu     sync.Mutex
	report Report
}

func (j *journal) update(change func(*Report)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.report)
}

// add appends steps, and returns the index of the first.
func (j *journal) add(steps []faultplan.Step) (first int) {
	j.update(func(r *Report) {
		first = len(r.Steps)
		r.Steps = append(r.Steps, steps...)
		r.Results = append(r.Results, make([]trial.Step, len(steps))...)
	})
	return first
}

func (j *journal) reach(step int) {
	j.update(func(r *Report) { r.Reached = max(r.Reached, step+1) })
}

func (j *journal) miss(step int, why string) {
	j.update(func(r *Report) { r.Results[step].Missed = why })
}

func (j *journal) hit(action string, hits int64) {
	j.update(func(r *Report) {
		if r.Hits == nil {
			r.Hits = make(map[string]int64)
		}
		r.Hits[action] += hits
	})
}

func (j *journal) addEvidence(item evidence.Item) {
	j.update(func(r *Report) { r.EvidenceItems = r.EvidenceItems.With(item) })
}

// park records the goroutines that a step has parked. A step without sites gets the sites of those goroutines, so that a replay
// parks goroutines there again.
func (j *journal) park(step int, all []preempt.Parked) {
	var last []preempt.Parked
	var sites []string
	for _, g := range all {
		last = slices.DeleteFunc(last, func(earlier preempt.Parked) bool { return earlier.Name == g.Name })
		last = append(last, g)
		if !slices.Contains(sites, g.Where()) {
			sites = append(sites, g.Where())
		}
	}
	j.update(func(r *Report) {
		r.Results[step].Parked = last
		if s := &r.Steps[step]; s.Sites == nil {
			s.Sites, s.Args.Fraction, s.Args.Rare = sites, 0, false
		}
	})
}
