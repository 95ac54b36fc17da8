package nemesis

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/sys/sleep"
	"github.com/distkit/dist/internal/text/nodeset"
	"github.com/distkit/dist/runtime/manager"
)

// EnvSeed is the environment variable with the seed for all schedules whose
// Options have none: a number from 1 to 2⁶⁴-1.
const EnvSeed = scope.EnvSeed

// reportTime is what a schedule leaves of -timeout for the test to report a failure.
const reportTime = time.Second

// toTheEnd returns a context for what has to be finished even if ctx ends. A recovery may take as
// long as the configuration allows, so only -timeout ends it.
func toTheEnd(ctx context.Context, t testing.TB) (context.Context, context.CancelFunc) {
	return scope.UntilEnd(context.WithoutCancel(ctx), t, reportTime, 0)
}

// A Fault is something that can be done to a cluster. Faults of your own work
// like those of this package.
type Fault interface {
	// Plan chooses what to do in a round. It should make all random choices with
	// Scene.Rand, so that schedules can be repeated. An error ends the Run.
	Plan(s *Scene) (Strike, error)
}

// FaultFunc makes a Fault of a function.
type FaultFunc func(s *Scene) (Strike, error)

// Plan implements Fault.
func (f FaultFunc) Plan(s *Scene) (Strike, error) { return f(s) }

// A Strike is what a fault does in one round.
type Strike struct {
	Name string // "kill node-2": what the log calls it
	Do   func(ctx context.Context) error
	// Undo undoes what Do has done. It is called even if Do has failed, and then
	// undoes the part that Do had done. nil: there is nothing to undo.
	Undo func(ctx context.Context) error
}

// A Scene holds what a [Fault] needs in order to plan one round.
//
// The context is a field rather than an argument, because distgen would mistake a FaultFunc with
// that signature for a function that runs on nodes.
type Scene struct {
	T       testing.TB      // the test that called Run; with T.Helper, the log names the line of that call
	Context context.Context // ends with the schedule
	Cluster *dist.Cluster
	Rand    *rand.Rand
	// Restart restarts a node and calls Options.Started for it.
	Restart func(ctx context.Context, n *dist.Node) error

	taken   map[string]bool                // by name
	seeds   *fault.Seeds                   // of this round's ops; nil in a Scene that Run has not made
	armed   func(what string, op fault.Op) // is told of each failpoint that is set; nil likewise
	mayExit []*dist.Node                   // for a fault of this round, even after it has been undone
	started []*dist.Node                   // see members

	schedule  *schedule // nil in a Scene that Run has not made
	permanent bool      // a fault of this round, as far as it has been planned, cannot be undone
	targets   []targets // of this round

	dryRun bool         // the plan is only for the preflight check
	needs  [][]fault.Op // one op of each list has to be possible
	blind  bool         // the dry run has left out a fault of the test's
}

// members returns the nodes that have been started, even if they are down now. Late nodes have no
// part in a majority until then.
func (s *Scene) members() []*dist.Node {
	if s.started == nil {
		faults := sync.OnceValue(s.Cluster.Faults)
		s.started = slices.DeleteFunc(s.Cluster.Nodes(), func(n *dist.Node) bool {
			// A node in a pod has no PID, but it has run if a fault has hit its process.
			return n.PID() == 0 && !n.Running() && !slices.ContainsFunc(faults(), func(f dist.Fault) bool {
				return f.Nodes[0] == n.Name() && f.Hits != 0 && fault.Lookup(f.Kind).Layer == fault.Process
			})
		})
	}
	return s.started
}

// Free returns the nodes that no fault targets yet in this round, in index order. It omits late
// nodes that have not been started.
func (s *Scene) Free() (nodes []*dist.Node) {
	for _, n := range s.members() {
		if !s.taken[n.Name()] {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Take marks nodes as targets in this round.
func (s *Scene) Take(nodes ...*dist.Node) {
	if s.taken == nil {
		s.taken = make(map[string]bool)
	}
	for _, n := range nodes {
		s.taken[n.Name()] = true
	}
}

// Options say how a schedule runs.
type Options struct {
	// Seed determines the schedule, and what its faults leave to chance: lost
	// datagrams, jitter, torn writes. 0: the seed of DIST_SEED, or a random one
	// if that is not set.
	Seed uint64
	// Rounds is the number of rounds. If 0, they continue until Context is done.
	Rounds int
	// Context ends the schedule. nil: the context of the test.
	Context context.Context
	// During is called when a fault has been made. The fault lasts until During
	// returns. During may, for example, wait until clients have made some
	// progress in spite of the fault. An error ends the schedule. nil: the fault
	// lasts for a random time, see Lasting.
	During func(ctx context.Context) error
	// After is called once the fault is undone, and the next round begins when it returns. An error
	// ends the schedule. If nil, Run waits until all undamaged nodes are healthy, then for a random
	// time; see Lasting.
	After func(ctx context.Context) error
	// Lasting has the shortest and the longest time that a fault lasts, and
	// that the cluster is left alone after the fault. The zero value is 100 ms
	// to 1 s.
	Lasting [2]time.Duration
	// Started is called when a node has been restarted. It has to start the node's server again. Leave
	// it nil if the nodes run a program, or a function that was passed to [dist.Cluster.Serve].
	Started func(ctx context.Context, n *dist.Node) error
}

func (o *Options) check(faults []Fault) error {
	switch {
	case len(faults) == 0:
		return errors.New("no faults given: pass at least one")
	case o.Rounds < 0:
		return fmt.Errorf("Options.Rounds is %d: it must not be negative", o.Rounds)
	case o.Lasting[0] < 0 || o.Lasting[1] < o.Lasting[0]:
		return fmt.Errorf("Options.Lasting is %v to %v: the shortest time comes first, and neither is negative", o.Lasting[0], o.Lasting[1])
	}
	return nil
}

// Run injects one of faults in each round, holds it, undoes it, and then lets the cluster recover.
// Each round is logged.
//
// Run returns nil after the last round or, if Options.Rounds is 0, when the context is done.
// Otherwise it returns the first error from a fault, During, After or Started, or the context's
// error if that is done before the last round.
//
// The test also fails if a fault cannot be injected or undone, if it never has an effect (see
// [Failpoint], [KillAt] and [FlipBits]), or if the schedule ends before its first round. Run checks
// in advance that this package's faults can work on the cluster. An error from During or After
// fails the test only if the caller discards Run's result. Run reads its caller's source to tell
// that. If the source is missing, or calls Run through a variable, the error fails the test unless
// the test calls its Error method or passes it to errors.Is.
//
// Run always undoes its faults, except permanent ones, before it returns: after an error, after
// t.Fatal, and when the context is done. If Run is called in its own goroutine, the schedule ends
// with the test, and its faults are undone before earlier cleanups run.
func Run(t testing.TB, c *dist.Cluster, o Options, faults ...Fault) error {
	t.Helper()
	if err := o.check(faults); err != nil {
		capture.Errorf(t, "nemesis.Run: %v", finding.Finding{Kind: finding.Unusable}.Text(err.Error()))
		return fmt.Errorf("nemesis.Run: %w", err)
	}
	if err := manager.InBubble("make faults by a schedule"); err != nil {
		capture.Errorf(t, "%v", err)
		return err
	}
	seed, run, err := seedFor(t, o.Seed)
	if err != nil {
		capture.Errorf(t, "nemesis.Run: %v", finding.Finding{Kind: finding.Unusable}.Text(err.Error()))
		return fmt.Errorf("nemesis.Run: %w", err)
	}
	ctx := o.Context
	if ctx == nil {
		if ctx = t.Context(); ctx.Err() != nil && o.Rounds > 0 { // Run is called by a cleanup
			ctx = context.WithoutCancel(ctx)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	s := &schedule{t: t, c: c, o: o, faults: faults, seed: seed, run: run, site: callerOfRun(), armed: make(map[string][]arming), missed: make(map[string]error),
		live: make(map[string]bool), reaches: make(map[reach]int64)}
	over := make(chan struct{})
	stopAlarm := s.tellIfHung()
	t.Cleanup(func() {
		t.Helper()
		cancel()
		<-over
		stopAlarm()
		s.failIfUnseen()
		if t.Failed() || scope.Panics(t) {
			capture.Notef(t, "%s", s.story())
		}
	})
	defer close(over)
	defer cancel()
	if o.Seed == 0 { // now: a crash may fail the test after the cleanup above
		capture.Notef(t, "nemesis: %s=%d", EnvSeed, seed)
	}
	if err := s.preflight(context.WithoutCancel(ctx)); errors.Is(err, fault.ErrNotSimulated) {
		return c.Heal() // which skips the test, as any fault does
	} else if err != nil {
		return s.fail(fmt.Errorf("nemesis: before the first round: %w", finding.Finding{Kind: finding.Unusable}.Mark(err)))
	}
	return s.judge(ctx, s.rounds(ctx))
}

// tellIfHung prints the schedule shortly before -timeout ends the test binary, which loses the
// test's log.
func (s *schedule) tellIfHung() (stop func()) {
	deadline, ok := scope.Timeout(s.t)
	if !ok {
		return func() {}
	}
	alarm := time.AfterFunc(time.Until(deadline)-reportTime/2, func() { fmt.Fprintf(os.Stderr, "%s: %s\n", s.t.Name(), s.story()) })
	return func() { alarm.Stop() }
}

// A schedule is one Run.
type schedule struct {
	returned *watchedError // see failIfDropped

	t       testing.TB
	c       *dist.Cluster
	o       Options
	faults  []Fault
	seed    uint64
	run     uint64 // which one of its test; 0: it has a seed of its own
	site    callSite
	struck  bool  // a fault has been made
	stalled error // of the During or After that the deadline has interrupted

	mu      sync.Mutex
	strikes []string
	armed   map[string][]arming // by failpoint
	missed  map[string]error    // by fault that damages files: why it has never found one; nil once it has
	live    map[string]bool     // by kind of fault: whether any of its targets was alive
	reaches map[reach]int64     // the most operations that a trigger has counted in a round; within once one has fired
}

// story is what a test that has failed says of its schedule.
func (s *schedule) story() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	how := fmt.Sprintf("the seed was %d: repeat the schedule with %s=%d", s.seed, EnvSeed, s.seed)
	if s.o.Seed != 0 {
		how = fmt.Sprintf("the seed is %d, set by Options.Seed", s.seed)
	}
	if len(s.strikes) == 0 {
		return "nemesis: " + how + "; nothing was done"
	}
	return fmt.Sprintf("nemesis: %s\n    %s", how, strings.Join(s.strikes, "\n    "))
}

// chance is the source of all that is chosen in a round. It does not depend on
// what earlier rounds have used of theirs.
func (s *schedule) chance(round int) *rand.Rand {
	return rand.New(rand.NewPCG(s.seed, s.stream(round)))
}

func (s *schedule) stream(round int) uint64 { return s.run<<32 | uint64(round) }

func (s *schedule) rounds(ctx context.Context) error {
	s.t.Helper()
	for round := 1; s.o.Rounds == 0 || round <= s.o.Rounds; round++ {
		if err := ctx.Err(); err != nil {
			return s.ended(err)
		}
		if err := s.round(ctx, round); err != nil {
			if ctx.Err() != nil && errors.Is(err, ctx.Err()) && !errors.As(err, new(faultError)) {
				return s.ended(err)
			}
			return fmt.Errorf("nemesis: round %d: %w", round, err)
		}
	}
	return nil
}

// ended is the result of a schedule whose context has ended.
func (s *schedule) ended(err error) error {
	if s.o.Rounds == 0 {
		return nil
	}
	return fmt.Errorf("nemesis: %w", err)
}

func (s *schedule) round(ctx context.Context, round int) (err error) {
	s.t.Helper()
	r := s.chance(round)
	lasting, pause := s.length(r), s.length(r)
	chosen := s.faults[r.IntN(len(s.faults))]
	seeds := fault.NewSeeds(s.seed, s.stream(round)) // not drawn from r: that would change released schedules
	defer private.Get(s.c).SeedAll(seeds)()
	scene, strike, err := plan(chosen, Scene{T: s.t, Context: ctx, Cluster: s.c, Rand: r, Restart: s.restart, seeds: seeds, schedule: s, armed: func(what string, op fault.Op) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.armed[what] = append(s.armed[what], arming{round, op.ID})
	}})
	if err != nil {
		return unlessEnded(ctx, err)
	}
	s.mu.Lock()
	s.strikes = append(s.strikes, fmt.Sprintf("round %d: %s", round, strike.Name))
	s.mu.Unlock()
	capture.Notef(s.t, "nemesis: round %d: %s", round, strike.Name)
	session.Current.Recording(scope.Named(s.t.Name())).Schedule(s.t.Name(), s.seed, fmt.Sprintf("round %d: %s", round, strike.Name))
	if err := s.strike(ctx, strike, scene.targets, lasting); err != nil {
		return fmt.Errorf("%s: %w", strike.Name, err)
	}
	defer s.keepUp(ctx, scene.mayExit)(&err)
	if s.o.After != nil {
		return s.call(ctx, s.o.After)
	}
	if err := s.waitHealthy(ctx); err != nil {
		return unlessEnded(ctx, err)
	}
	return sleep.For(ctx, pause)
}

// strike does a fault, lets it last, and undoes it in any case.
func (s *schedule) strike(ctx context.Context, strike Strike, targets []targets, lasting time.Duration) (err error) {
	s.t.Helper()
	if strike.Undo != nil {
		defer func() {
			s.t.Helper()
			// Not by ctx: at the test's end, nodes have to be as they were, too.
			ctx, cancel := toTheEnd(ctx, s.t)
			defer cancel()
			if undone := strike.Undo(ctx); undone != nil {
				err = errors.Join(err, faultError{fmt.Errorf("undo it: %w", undone)})
			}
		}()
	}
	s.noteLive(targets)
	if err := strike.Do(ctx); err != nil {
		return unlessEnded(ctx, err)
	}
	s.noteLive(targets) // the fault may have started them
	s.struck = true
	if s.o.During != nil {
		return s.call(ctx, s.o.During)
	}
	return sleep.For(ctx, lasting)
}

// keepUp restarts those of some nodes that exit by themselves, until stop is called. stop adds
// any error to the one that it is given.
func (s *schedule) keepUp(ctx context.Context, nodes []*dist.Node) (stop func(*error)) {
	names := nodeset.Names(nodes)
	done := private.Get(s.c).KeepUp(ctx, names, func(name string) error {
		ctx, cancel := toTheEnd(ctx, s.t)
		defer cancel()
		return s.restart(ctx, nodes[slices.Index(names, name)])
	})
	return func(err *error) {
		if failed := done(); failed != nil {
			*err = errors.Join(*err, faultError{failed})
		}
	}
}

func (s *schedule) restart(ctx context.Context, n *dist.Node) error {
	s.t.Helper()
	if err := n.Restart(ctx); err != nil {
		return fault.UnlessExcused(err)
	}
	return s.started(ctx, n)
}

func (s *schedule) started(ctx context.Context, n *dist.Node) error {
	if s.o.Started == nil {
		return nil
	}
	switch err := s.o.Started(ctx, n); {
	case err != nil && isDamaged(n):
		capture.Notef(s.t, "nemesis: the service on %s did not start, which is tolerated because its files are damaged: %v", n.Name(), err)
	case err != nil:
		return fmt.Errorf("start the service on %s: %w", n.Name(), err)
	}
	return nil
}

// length is a time of Lasting.
func (s *schedule) length(r *rand.Rand) time.Duration {
	from, to := s.o.Lasting[0], s.o.Lasting[1]
	if to == 0 {
		from, to = 100*time.Millisecond, time.Second
	}
	return from + time.Duration(r.Int64N(int64(to-from)+1))
}

// schedules numbers those of a test, so that each draws differently.
var schedules scope.Counter

// seedFor returns the seed of a schedule, and which one of its test it is.
func seedFor(t testing.TB, chosen uint64) (seed, run uint64, err error) {
	if chosen != 0 {
		return chosen, 0, nil
	}
	s := scope.Of(t)
	if seed, err = s.Seed(); err != nil {
		return 0, 0, err
	}
	t.Cleanup(s.RetireSeed)
	// Subtests may run at the same time, in any order. The checksum of none is 0.
	return seed, uint64(crc32.ChecksumIEEE([]byte(s.Subtest())) + uint32(schedules.Next(t))), nil
}
