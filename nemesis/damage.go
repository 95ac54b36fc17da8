package nemesis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/text/nodeset"
	"github.com/distkit/dist/internal/text/plural"
)

// FlipBits kills each target, flips n bits in one file that matches pattern, restarts it, and calls
// Options.Started. The empty pattern matches all files. See [dist.Disk.FlipBits].
//
// Damage is never undone. A damaged node may stay down or exit; neither that nor an error from
// Options.Started for it ends the schedule. The schedule keeps a majority of the nodes intact, and
// counts a damaged node as faulty for the rest of the test: [Any] and [Minority] leave a majority
// that is not damaged, replaced or targeted, and [Halves] puts it on the smaller side. Once one of
// three nodes is damaged, Any and Minority can choose only that node, so use five.
//
// Other faults prefer live nodes. A fault that never hits a live node fails the test, unless the schedule's own
// damage is the cause.
//
// A round in which no file matches only restarts the targets. If no round finds a file, the test
// fails.
func FlipBits(pattern string, n int, v Victims) Fault {
	what := fmt.Sprintf("flip %s in %q of", plural.Of(n, "bit"), pattern)
	return onNodes(what, v, fault.Op{Kind: fault.FlipBits, Args: fault.Args{Files: pattern, Bits: int64(n)}})
}

// Truncate is like [FlipBits], but removes the last n bytes of a file. See [dist.Disk.Truncate].
//
// Use it only if your system promises to survive that. Raft does not: even a correct one can lose
// acknowledged writes when one member silently loses the tail of its log.
func Truncate(pattern string, n int64, v Victims) Fault {
	what := fmt.Sprintf("remove %s from %q of", plural.Of(int(n), "byte"), pattern)
	return onNodes(what, v, fault.Op{Kind: fault.Truncate, Args: fault.Args{Files: pattern, Bytes: n}})
}

// Replace restarts the targets with empty disks, and calls Options.Started. They must start, and
// count as faulty for the rest of the test, as with [FlipBits]. See [dist.Node.Replace].
func Replace(v Victims) Fault {
	return onNodes("replace", v, fault.Op{Kind: fault.Replace})
}

// noteDamage records the result of a damage op. It returns err, unless err only means that no file matched.
func (s *schedule) noteDamage(what string, err error) error {
	if err != nil && !errors.Is(err, fault.ErrIneffective) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if missed, tried := s.missed[what]; !tried || missed != nil {
		s.missed[what] = err
	}
	return nil
}

// undamaged returns an error for the faults that have not found a file to damage in any round.
func (s *schedule) undamaged() error {
	var errs []error
	for _, what := range slices.Sorted(maps.Keys(s.missed)) {
		if err := s.missed[what]; err != nil {
			errs = append(errs, fmt.Errorf("nemesis: a fault did not damage anything in any round: %w", err))
		}
	}
	return errors.Join(errs...)
}

// targets holds the nodes that one fault chose, and the fault's kind.
type targets struct {
	kind  string
	nodes []*dist.Node
}

func (s *schedule) noteLive(round []targets) {
	for _, t := range round {
		for _, n := range t.nodes {
			s.live[t.kind] = s.live[t.kind] || !isDead(n)
		}
	}
}

// wasted returns an error for each kind of fault that only ever targeted dead nodes. If the schedule itself damaged
// a live node, the cause is the random order of its faults, so the problem is only logged.
func (s *schedule) wasted() error {
	s.t.Helper()
	var errs []error
	for _, kind := range slices.Sorted(maps.Keys(s.live)) {
		if s.live[kind] {
			continue
		}
		err := fmt.Errorf("nemesis: no %s fault was injected into a live node: all targets were damaged and down, and Any and Minority leave a majority intact: use more nodes, or choose the targets with Who", kind)
		if slices.ContainsFunc(fault.Kinds, func(k fault.Kind) bool { return k.LifeCycle.Harm == fault.Damaged && s.live[k.Name] }) {
			capture.Notef(s.t, "%v", err)
		} else {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// waitHealthy waits until all nodes are healthy, except nodes with damaged files, which may never recover.
func (s *schedule) waitHealthy(ctx context.Context) error {
	intact := slices.DeleteFunc(s.c.Nodes(), isDamaged)
	if len(intact) == s.c.Size() {
		return s.c.WaitHealthy(ctx)
	}
	return private.Get(s.c).Healthy(ctx, nodeset.Names(intact))
}

func isDamaged(n *dist.Node) bool { return private.Get(n).Harm(n.Name()) == fault.Damaged }

// isDead reports whether a node is damaged and down.
func isDead(n *dist.Node) bool { return isDamaged(n) && !n.Running() }

// isHarmed reports whether a node has been damaged or replaced.
func isHarmed(n *dist.Node) bool { return private.Get(n).Harm(n.Name()) != fault.Unharmed }

// expendable returns the free nodes that can all be targeted while a majority stays unharmed and free: the harmed
// nodes, plus as many random other nodes as fit in the minority. In a round without damage, it returns dead nodes
// only if there are no others. limited is false if harm does not restrict the choice. No random numbers are used in
// that case, so that seeds give the same schedules as in earlier releases.
func (s *Scene) expendable() (nodes []*dist.Node, limited bool) {
	size := len(s.members())
	if size < 3 || !s.permanent && !slices.ContainsFunc(s.members(), isHarmed) {
		return nil, false
	}
	intact := slices.DeleteFunc(s.Free(), isHarmed)
	s.Rand.Shuffle(len(intact), func(i, j int) { intact[i], intact[j] = intact[j], intact[i] })
	majority := intact[:min(size/2+1, len(intact))]
	nodes = slices.DeleteFunc(s.Free(), func(n *dist.Node) bool { return slices.Contains(majority, n) })
	if alive := slices.DeleteFunc(slices.Clone(nodes), isDead); len(alive) > 0 && !s.permanent {
		return alive, true
	}
	return nodes, true
}

// gather rearranges order so that the harmed nodes are adjacent, starting at index from.
func (s *Scene) gather(order []int, from int) {
	var harmed, others []int
	for _, i := range order {
		if isHarmed(s.members()[i]) {
			harmed = append(harmed, i)
		} else {
			others = append(others, i)
		}
	}
	copy(order, slices.Insert(others, min(from, len(others)), harmed...))
}
