package execute

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
)

// aim completes a drawn step when it is triggered. Which files and links a system uses is known only once it has worked for a
// while. The result is stored in the plan, so that a replay does the same.
func (x *Executor) aim(s *step) {
	switch kind := fault.Lookup(s.Kind); {
	case s.IsOnMessages() && s.Aim != "":
		x.aimAtMessages(s)
	case s.Kind == fault.Action, s.IsOnMessages():
	case kind.Needs&fault.NeedDisk != 0 && !faultplan.Harms(s.Kind):
		x.aimAtFiles(s)
	case kind.Layer == fault.Network && x.traffic != nil:
		s.Step = x.aimAtTraffic(s.Step)
	}
	if s.Aim != "" && fault.LifeCycleOf(s.Kind).Armed {
		x.aimAtPoints(s)
	}
	if s.Args.Files == faultplan.AnyFile {
		s.Args.Files = x.pattern(s)
	}
	x.journal.update(func(r *Report) { r.Steps[s.index] = s.Step })
}

// chance returns the random source for aiming a step. Stream 1 of the seed is reserved for drawing the plan.
func (x *Executor) chance(s *step) *rand.Rand {
	return rand.New(rand.NewPCG(x.Seed, uint64(2+s.index)))
}

// aimAtFiles turns a disk fault into a kill if its nodes have never had a file.
func (x *Executor) aimAtFiles(s *step) {
	nodes := x.resolve(s.Nodes)
	if x.able[fault.Kill] != nil && len(nodes) > 0 && !slices.ContainsFunc(nodes, x.hasFiles) {
		s.Kind, s.Args, s.Reorder = fault.Kill, fault.Args{}, false
	}
}

func (x *Executor) hasFiles(node string) bool {
	m := x.members[node]
	if !m.hasFiles.Load() && len(x.Lenient.Inventory(x.lasting, node).Files) > 0 {
		m.hasFiles.Store(true)
	}
	return m.hasFiles.Load()
}

// pattern draws a step's file pattern from the files that the nodes have had so far. All patterns are equally likely, however
// rarely their files are written, except that a pattern loses weight if steps have only waited for it without a hit.
func (x *Executor) pattern(s *step) (chosen string) {
	r, sizes := x.chance(s), x.inventory().Files
	sum := 0.0
	for _, p := range slices.Sorted(maps.Keys(sizes)) {
		weight := 1 / float64(1+x.FileMisses[p])
		if faultplan.Harms(s.Kind) { // every byte is equally likely to be corrupted
			weight = float64(sizes[p])
		}
		sum += weight
		if r.Float64()*sum < weight {
			chosen = p
		}
	}
	return chosen
}

// aimAtTraffic extends a network fault to the dependencies outside the targets. If the fault's own links are unused, it moves the
// fault to other links of the same nodes. If those are unused too, the fault stays, so that traffic which bypasses the links is
// still noticed.
func (x *Executor) aimAtTraffic(s faultplan.Step) faultplan.Step {
	all, everybody := []faultplan.Target{faultplan.All}, []faultplan.Target{faultplan.All}
	if slices.ContainsFunc(x.dependencies(), func(node string) bool { return x.members[node] == nil }) {
		everybody = append(everybody, faultplan.Dependencies)
	}
	own := s.Nodes // the end of the links that the step is about
	switch {
	case !faultplan.OnLinks(s.Kind):
		if len(everybody) > 1 && (s.Kind == fault.Isolate || !x.meetsTraffic(faultplan.Step{Nodes: all, Peers: all})) { // isolations and partitions affect only links among the targets
			s.Kind, s.Peers, s.Both = fault.Cut, everybody, true
		}
		return s
	case slices.Contains(s.Nodes, faultplan.Dependencies):
		own = s.Peers
	case slices.Equal(s.Peers, all):
		s.Peers = everybody
	case slices.Equal(s.Nodes, all) && !s.LosesReplies():
		s.Nodes, own = everybody, s.Peers
	}

	candidates := []faultplan.Step{s}
	if x.able[s.Kind] != nil {
		isolation := s
		isolation.Nodes, isolation.Peers, isolation.Both = own, everybody, true
		candidates = append(candidates, isolation)
	}
	// A single node may have no other links. The loss is brief, since neither answers nor roles can be awaited meanwhile.
	if x.Replies && len(x.Targets) == 1 {
		loss := s
		loss.Kind, loss.Args, loss.Nodes, loss.Peers, loss.Both = fault.Sever, fault.Args{}, own, []faultplan.Target{faultplan.Client}, false
		loss.Rounds, loss.Until, loss.For = 0, faultplan.Event{}, faultplan.Duration(100*time.Millisecond)
		candidates = append(candidates, loss)
	}
	return candidates[max(slices.IndexFunc(candidates, x.meetsTraffic), 0)]
}

func (x *Executor) meetsTraffic(s faultplan.Step) bool {
	peers := x.resolve(s.Peers)
	return slices.ContainsFunc(x.resolve(s.Nodes), func(node string) bool {
		return slices.ContainsFunc(peers, func(peer string) bool { return x.traffic.Carries(node, peer) })
	})
}

// firstDial is how long to wait for the targets to dial a dependency, in case their connections are short-lived.
const firstDial = time.Second

// dependencies returns the dependencies of the targets, as far as they are known by now.
func (x *Executor) dependencies() []string {
	if !x.grouped {
		return nil
	}
	known := func() bool { return x.traffic.Dependencies(x.Targets...) != nil }
	x.poll(x.paced(firstDial)-time.Since(x.created), slowPoll, known)
	return x.traffic.Dependencies(x.Targets...)
}

// noteUnusedLinks reports the nodes whose group has no traffic with another. The targets may reach them without going through the
// links.
func (x *Executor) noteUnusedLinks() {
	blocksLinks := func(k fault.Kind) bool { return x.able[k.Name] != nil && k.BlocksLinks() }
	if !x.grouped || !slices.ContainsFunc(fault.Kinds, blocksLinks) {
		return
	}
	all := x.Lenient.Nodes()
	for _, n := range all {
		isPeer := func(other fault.Node) bool { return other.Group != n.Group && x.traffic.Carries(n.Name, other.Name) }
		if x.members[n.Name] == nil {
			x.journal.addEvidence(evidence.Link.Item(n.Name, slices.ContainsFunc(all, isPeer), evidence.Always, "no link to it was broken, because no other group has traffic with it"))
		}
	}
}
