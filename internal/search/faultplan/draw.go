package faultplan

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

// A Space holds the nodes, faults and actions from which steps are drawn.
type Space struct {
	Cluster
	// Kinds has the faults to draw, each with the nodes that it works on. The key [fault.DiskReorder]
	// allows power failures that reorder.
	Kinds      map[string][]string
	Failpoints []string
	Actions    []string // the names of the test's actions
	Clients    bool     // the trial has clients whose answers can be counted

	Groups  bool          // the cluster has several groups, so nodes may have Dependencies
	Replies bool          // replies to the Client may be lost
	Lease   time.Duration // the expiry of the system's leases, which some outages have to outlast; 0: none
	Settle  time.Duration // how long some faults have to last alone, so that a check of convergence runs during them; 0: none
	Virtual bool          // the trial is simulated, so waiting is cheap

	DefaultSites bool // the nodes are instrumented, although the user has not asked for that
}

// AnyFile is the Args.Files of a drawn step whose files are chosen when it is triggered, as the [point.Pattern] of one of its
// nodes' files. Which files a system has is known only once it has worked for a while.
const AnyFile = "<any>"

// span is about how long the steps of a trial take. That is enough for about three episodes.
const span = 1500 * time.Millisecond

// Draw returns the steps of a trial. They depend only on the arguments. There are no steps if no kind in the space yields one.
func Draw(seed uint64, space Space) []Step {
	d := &drawer{Space: space, Rand: rand.New(rand.NewPCG(seed, 1)), shapes: ordinaryShapes}
	d.harmless, d.harmful = space.faults()
	theme := ThemeOf(seed, space)
	theme.draw(d)
	if space.Settle > 0 && (theme == Ordinary || theme.broad && d.flip()) {
		d.episode((*drawer).settle)
	}
	return d.steps
}

// faults returns the kinds that any episode may draw, and those that destroy data.
func (s Space) faults() (harmless, harmful []string) {
	for _, kind := range Kinds() {
		switch {
		case s.Kinds[kind] == nil, kind == fault.Preempt, kind == fault.Action, fault.OnMessages(kind):
		case Harms(kind):
			harmful = append(harmful, kind)
		default:
			harmless = append(harmless, kind)
		}
	}
	return harmless, harmful
}

// ordinary draws a trial of a few episodes, which are short sequences of related steps.
func (d *drawer) ordinary() {
	d.services()
	d.episodes()
	if d.HasExpiry() && !d.hasExpiry && d.flip() {
		d.prolong()
	}
}

// episodes fills a trial with shapes. Most of them begin when the previous one has healed.
func (d *drawer) episodes() {
	for d.harmless != nil && d.took < span {
		d.episode(d.shape())
	}
	for d.Actions != nil && d.took < span {
		d.episode((*drawer).maintain)
	}
	if len(d.Nodes) > 1 && d.flip() { // any later election or state transfer would repair a catch-up that has gone wrong
		d.episode((*drawer).lag)
	}
}

// Minority returns how many nodes of a node's group may lose their data.
func (c Cluster) Minority(node string) int { return (len(c.group(node)) - 1) / 2 }

type drawer struct {
	Space
	*rand.Rand
	harmless, harmful []string // the space's kinds that keep data, and those that destroy it

	shapes    []shape
	deck      []int // the shapes that are yet to be dealt
	steps     []Step
	hasExpiry bool
	took      time.Duration // the estimated duration of the steps so far

	first  int    // the index of this episode's first step
	role   string // the role that this episode is about; "" if none
	center Target // the episode's main target: the holder of role, or a node
}

// flip tosses a fair coin. Finer odds would only pretend to be tuned: a search has too few failures to measure them.
func (d *drawer) flip() bool { return d.IntN(2) == 0 }

func oneOf[T any](d *drawer, values ...T) T { return values[d.IntN(len(values))] }

// ms returns a random duration between from and to milliseconds, inclusive.
func (d *drawer) ms(from, to int) Duration {
	return Duration(from+d.IntN(to-from+1)) * Duration(time.Millisecond)
}

// kind picks one of the given kinds that the space has; "" if it has none. add drops a step without a kind, so a shape makes do
// with the available kinds.
func (d *drawer) kind(kinds ...string) string {
	kinds = slices.DeleteFunc(slices.Clone(kinds), func(kind string) bool { return d.Kinds[kind] == nil })
	if len(kinds) == 0 {
		return ""
	}
	return oneOf(d, kinds...)
}

// beginEpisode chooses what the next steps are about.
func (d *drawer) beginEpisode() {
	d.first = len(d.steps)
	d.role = ""
	d.center = Target(oneOf(d, d.Nodes...))
	if len(d.Roles) > 0 {
		d.role = oneOf(d, d.Roles...)
		d.center = Target(d.role)
	}
}

// episode adds the steps of a shape, and makes the first of them wait for the earlier episodes.
func (d *drawer) episode(shape func(*drawer)) {
	d.beginEpisode()
	shape(d)
	if len(d.steps) == d.first {
		return
	}
	acceptsAction := !slices.ContainsFunc(d.steps[d.first:], isAction) && !d.steps[d.first].Across
	if d.Actions != nil && acceptsAction && d.flip() {
		d.meddle()
	}
	s := &d.steps[d.first]
	s.With = false
	s.Then = false
	s.Healed = d.first > 0
	s.On, s.After = Event{}, d.ms(0, 100)
	if d.Clients {
		s.On, s.After = Event{Answers: 8 + d.IntN(24)}, 0
	}
	var longest time.Duration
	for _, s := range d.steps[d.first:] {
		longest = max(longest, s.estimate())
		if s.Healed {
			d.took += s.estimate() / 2
		}
	}
	d.took += longest/2 + 200*time.Millisecond
}

func isAction(s Step) bool { return s.Kind == fault.Action }

// estimate returns roughly how long the step lasts.
func (s Step) estimate() time.Duration {
	took := time.Duration(s.After + s.For)
	for _, waits := range []bool{s.On.New != "", s.Until.New != "", s.Until.Answers > 0, fault.LifeCycleOf(s.Kind).Armed} {
		if waits {
			took += 300 * time.Millisecond
		}
	}
	return took
}

// add fills in the fields that a step's kind needs, and appends the step. Unless Healed or With is set, the step waits for the
// previous step to take effect.
func (d *drawer) add(s Step) {
	if s.Kind == "" {
		return
	}
	s.Then = !s.Healed && !s.With
	able := d.Kinds[s.Kind]
	if s.Kind == fault.Action || s.LosesReplies() {
		able = d.Nodes
	}
	s = d.Plain(s)
	for i, t := range s.Nodes {
		if slices.Contains(d.Nodes, string(t)) && !slices.Contains(able, string(t)) {
			s.Nodes[i] = Target(oneOf(d, able...))
		}
	}
	if OnLinks(s.Kind) && s.Peers == nil {
		s.Peers, s.Both = []Target{All}, !slices.Contains(s.Nodes, All)
	}
	if !OnLinks(s.Kind) {
		s.Peers, s.Both = nil, false
	}
	if s.Kind == fault.Reset { // a single reset rarely hits a request
		s.Rounds = 4 + d.IntN(13)
		s.Until = Event{}
		s.For = d.ms(3, 25)
	}
	s.Reorder = fault.LifeCycleOf(s.Kind).LosesPower && d.Kinds[fault.DiskReorder] != nil && d.flip()
	if s.Args == (fault.Args{}) {
		s.Args = d.args(s.Kind)
	}
	// Without roles or clients, fixed waits replace their events.
	if !d.Clients {
		s.After += Duration(s.On.Answers) * Duration(time.Millisecond)
		s.For += Duration(s.Until.Answers) * Duration(time.Millisecond)
		s.On.Answers, s.Until.Answers = 0, 0
	}
	if s.On.New == noRole {
		s.On.New, s.After = "", s.After+d.ms(150, 600)
	}
	if s.Until.New == noRole {
		s.Until.New, s.For = "", s.For+d.ms(300, 1200)
	}
	d.steps = append(d.steps, s)
}

// noRole stands for the role in a handover event if the test has defined no role.
const noRole = " "

// handover returns the event that the episode's role gets a new holder, and clients then get answers.
func (d *drawer) handover(answers int) Event {
	if d.role == "" {
		return Event{New: noRole, Answers: answers}
	}
	return Event{New: d.role, Answers: answers}
}

func (d *drawer) args(kind string) (a fault.Args) {
	switch kind {
	case fault.KillAt, fault.PowerOffAt:
		a.Files, a.At = AnyFile, 1+d.Int64N(4)
	case fault.Failpoint:
		a.Name, a.Terms = oneOf(d, d.Failpoints...), "panic"
	case fault.Preempt:
		a.Window = time.Millisecond // only for Example
	case fault.DiskFail:
		a.Errno, a.Files = syscall.EIO, oneOf(d, "", AnyFile)
		failing := d.IntN(3) // or else all operations
		a.Syncs, a.Writes = failing == 0, failing == 1
	case fault.DiskSlow:
		a.Delay, a.Files = time.Duration(d.ms(5, 100)), oneOf(d, "", AnyFile)
	case fault.FlipBits:
		a.Bits, a.Files = 1, oneOf(d, "", AnyFile, AnyFile)
	case fault.Truncate:
		a.Bytes = 1 << d.IntN(13)
	case fault.ClockStep:
		a.Step = oneOf(d, time.Second, 10*time.Second, time.Hour) * oneOf[time.Duration](d, -1, -1, -1, 1)
	case fault.ClockRate:
		a.Factor = oneOf(d, 0.5, 0.8, 1.25, 2)
	case fault.Delay:
		a.Delay = time.Duration(d.ms(15, 50))
		a.Jitter = oneOf(d, 0, a.Delay/2)
	case fault.Bandwidth:
		a.Rate = 1 << (13 + d.IntN(5))
	case fault.Loss:
		a.Fraction = oneOf(d, 0.05, 0.2, 0.5)
	case fault.ReorderDatagrams, fault.DuplicateDatagrams:
		a.Fraction = oneOf(d, 0.1, 0.5, 1)
		a.Delay = time.Duration(d.between(10*time.Millisecond, d.longestOutage()))
	case fault.LateMessage, fault.LostMessage:
		a.Message, a.Delay = point.AnyMessage, time.Millisecond // only for Example
	}
	return a
}

// holder and the following methods return targets relative to the episode's center.

func (d *drawer) holder() []Target { return []Target{d.center} }

func (d *drawer) former() []Target {
	if d.role == "" {
		return d.holder()
	}
	return []Target{"former " + d.center}
}

func (d *drawer) other() []Target {
	if len(d.Nodes) == 1 {
		return d.holder()
	}
	return []Target{d.center + oneOf[Target](d, "+1", "+2")}
}

func (d *drawer) others() []Target {
	if len(d.Nodes) == 1 {
		return d.holder()
	}
	return []Target{"not " + d.center}
}

func (d *drawer) anyNode() []Target { return []Target{Target(oneOf(d, d.Nodes...))} }

// Example returns arguments that a step of a kind could be drawn with, to probe a cluster.
func Example(kind string, failpoints []string) fault.Args {
	if kind == fault.Failpoint && failpoints == nil {
		return fault.Args{}
	}
	d := drawer{Space: Space{Failpoints: failpoints}, Rand: rand.New(rand.NewPCG(0, 0))}
	return d.args(kind)
}
