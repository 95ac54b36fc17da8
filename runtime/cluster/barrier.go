package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/unattended"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/events"
	"github.com/distkit/dist/runtime/wire"
)

// whereTime is how long a node may take to say where it is, when others wait for it.
const whereTime = time.Second

// theTest is the test process among the indexes of nodes.
const theTest = -1

// barriers are those of one cluster, on the test side. They last for its lease.
type barriers struct {
	g    *group
	over context.Context // ends with the lease
	end  context.CancelFunc

	mu    sync.Mutex
	named map[string]*barrier
	gone  map[int]bool // nodes that nobody waits for any more
}

// A barrier can be used again after all have met there.
type barrier struct {
	joined  bool     // the test takes part
	met     int      // how often all have met
	seen    int      // how many of these the test has waited for
	meeting *meeting // the one that is to come; nil if nobody waits for it
	left    map[int]string
}

// A meeting is one use of a barrier.
type meeting struct {
	name      string
	processes []engine.Node // of the nodes that are to meet
	here      map[int]int   // how many wait, by index
	steps     []*Step       // of whose functions some wait
	test      time.Time     // when the test came; zero if it has not
	alongside int           // waits of the test, where it takes no part
	over      chan struct{} // closed when err is set, and nobody waits any more
	err       *BarrierError // nil: all have met
}

func newBarriers(g *group) *barriers {
	b := &barriers{g: g, named: make(map[string]*barrier), gone: make(map[int]bool)}
	b.over, b.end = context.WithCancel(context.Background())
	return b
}

func (b *barriers) barrier(name string) *barrier {
	if b.named[name] == nil {
		b.named[name] = &barrier{left: make(map[int]string)}
	}
	return b.named[name]
}

// join has nodes wait for the test at a barrier.
func (b *barriers) join(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.barrier(name).joined = true
}

var errBarriersOver = errors.New("the lease has ended")

// wait is meet, and also records the wait.
func (b *barriers) wait(ctx context.Context, who int, name string, step *Step) error {
	begin := time.Now()
	err := b.meet(ctx, who, name, step)
	node := ""
	if who != theTest {
		node = b.g.nodes[who].name
	}
	b.g.c.recordDone(events.Event{Kind: events.Barrier, Node: node, What: name}, begin, err)
	return err
}

// meet is the arrival of a node or of the test. It returns when all are there, or
// when one cannot come any more. If the context ends first, the arrival is taken
// back.
func (b *barriers) meet(ctx context.Context, who int, name string, step *Step) error {
	b.mu.Lock()
	bar := b.barrier(name)
	alongside := who == theTest && !bar.joined
	if alongside && bar.seen < bar.met {
		bar.seen++
		b.mu.Unlock()
		return nil
	}
	if m := bar.meeting; m != nil && b.broken(m) {
		b.fail(bar, m) // at once: until watch notices the end, the node may be back already
	}
	m := bar.meeting
	if m == nil {
		m = &meeting{name: name, here: make(map[int]int), over: make(chan struct{})}
		bar.meeting = m
		b.watch(bar, m)
	}
	if who == theTest {
		m.test = time.Now()
		time.AfterFunc(failurePatience, b.look)
	}
	if alongside {
		m.alongside++
	} else {
		m.here[who]++
		delete(bar.left, who)
		if step != nil && !slices.Contains(m.steps, step) {
			m.steps = append(m.steps, step)
		}
	}
	switch {
	case b.over.Err() != nil:
	case b.broken(m):
		b.fail(bar, m)
	case ctx.Err() == nil && b.complete(bar, m):
		b.pass(bar, m)
	}
	b.mu.Unlock()

	select {
	case <-m.over:
	case <-b.over.Done():
		return errBarriersOver
	case <-ctx.Done():
		if err := b.leave(ctx, who, bar, m, alongside); err != nil {
			return err
		}
	}
	select {
	case <-m.over: // where a node had ended before ctx did, those who are missing are just being asked
	case <-b.over.Done():
		return errBarriersOver
	}
	if m.err != nil {
		e := *m.err
		return &e
	}
	return nil
}

// pass ends a meeting at which all are there. b.mu is held.
func (b *barriers) pass(bar *barrier, m *meeting) {
	bar.meeting, bar.left = nil, make(map[int]string)
	bar.met++
	if bar.joined || m.alongside > 0 {
		bar.seen = bar.met
	}
	close(m.over)
}

// look ends the meetings that cannot be completed any more, and those that are complete: a
// function has returned, or a node has left.
func (b *barriers) look() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, bar := range b.named {
		m := bar.meeting
		switch {
		case m == nil:
		case b.broken(m):
			b.fail(bar, m)
		case len(m.here) > 0 && b.complete(bar, m):
			b.pass(bar, m)
		}
	}
}

// part has the others wait no longer for some nodes.
func (b *barriers) part(indexes ...int) {
	b.mu.Lock()
	for _, i := range indexes {
		b.gone[i] = true
	}
	b.mu.Unlock()
	b.look()
}

// broken reports whether a node that was to come has ended, or its function has returned.
func (b *barriers) broken(m *meeting) bool {
	for i, p := range m.processes {
		if p != nil && !b.gone[i] && (!engine.Alive(p) || m.here[i] == 0 && b.returned(m, i) != "") {
			return true
		}
	}
	return false
}

// failurePatience is how long the test waits for a node whose last function has failed: it may be
// about to call another one.
const failurePatience = 50 * time.Millisecond

// returned is what a function on a node has returned that was called together with one that
// waits at a meeting; "" if there is none. If the test waits there, a function that has failed
// is enough: the test waits for what is not going to come.
func (b *barriers) returned(m *meeting, index int) string {
	if f := b.g.nodes[index].run.(*runsBinary).lastFailure(); f != nil && !m.test.IsZero() {
		if time.Since(m.test) >= failurePatience && time.Since(f.at) >= failurePatience {
			return f.text
		}
		time.AfterFunc(failurePatience, b.look)
	}
	for _, step := range m.steps {
		if text := step.end(b.g.nodes[index]); text != "" {
			return text
		}
	}
	return ""
}

// hasLed reports whether the function on a node has returned of itself, see returned.
func (b *barriers) hasLed(m *meeting, n *node) bool {
	return slices.ContainsFunc(m.steps, func(s *Step) bool { return s.hasLed(n) })
}

// complete reports whether all are there.
func (b *barriers) complete(bar *barrier, m *meeting) bool {
	if bar.joined && m.here[theTest] == 0 {
		return false
	}
	return !slices.ContainsFunc(b.g.nodes, func(n *node) bool { return m.here[n.index] == 0 && !b.gone[n.index] && m.processes[n.index] != nil })
}

// leave takes back the arrival of a node, or of the test, that no longer waits. It
// returns who was missing, or nil if the meeting is already over.
func (b *barriers) leave(ctx context.Context, who int, bar *barrier, m *meeting, alongside bool) error {
	b.mu.Lock()
	if bar.meeting != m {
		b.mu.Unlock()
		return nil
	}
	e := &BarrierError{Name: m.name, Arrived: b.arrived(m), Err: ctx.Err()}
	missing := b.absent(bar, m)
	if alongside {
		m.alongside--
	} else {
		if m.here[who]--; m.here[who] == 0 {
			delete(m.here, who)
		}
		bar.left[who] = "it arrived, but gave up"
	}
	b.mu.Unlock()
	e.Missing = b.find(missing)
	return e
}

// watch fails a meeting as soon as a node ends. b.mu is held.
func (b *barriers) watch(bar *barrier, m *meeting) {
	for _, n := range b.g.nodes {
		p, _ := n.lives.Now()
		m.processes = append(m.processes, p)
		if p == nil { // it is late: nobody waits for it before it has started
			continue
		}
		go func() {
			select {
			case <-p.Done():
				b.look()
			case <-m.over:
			case <-b.over.Done():
			}
		}()
	}
}

// fail ends a meeting that cannot be completed. The next arrival begins a new
// meeting. b.mu is held.
func (b *barriers) fail(bar *barrier, m *meeting) {
	if bar.meeting != m {
		return
	}
	bar.meeting = nil
	e := &BarrierError{Name: m.name, Arrived: b.arrived(m)}
	missing := b.absent(bar, m)
	go func() {
		e.Missing = b.find(missing)
		m.err = e
		close(m.over)
	}()
}

// arrived are the names of those who are there and alive. b.mu is held.
func (b *barriers) arrived(m *meeting) []string {
	names := []string{}
	for i, n := range b.g.nodes {
		if m.here[i] > 0 && m.processes[i] != nil && engine.Alive(m.processes[i]) {
			names = append(names, n.name)
		}
	}
	if m.here[theTest] > 0 {
		names = append(names, TheTest)
	}
	return names
}

// An absence is a node, or the test, that is missing, and what is known about it
// without asking it.
type absence struct {
	node  *node // to be asked where it is; nil if there is nothing to ask
	known []string
	name  string
}

// absent are those who are missing. b.mu is held.
func (b *barriers) absent(bar *barrier, m *meeting) []absence {
	elsewhere := func(who int) (known []string) {
		for name, other := range b.named {
			if other != bar && other.meeting != nil && other.meeting.here[who] > 0 {
				known = append(known, fmt.Sprintf("it is waiting at barrier %q", name))
			}
		}
		slices.Sort(known)
		if left := bar.left[who]; left != "" {
			known = append([]string{left}, known...)
		}
		return known
	}
	var missing []absence
	var causes, followed []absence // whose functions have returned: of themselves, and because others had
	ended := false
	for i, n := range b.g.nodes {
		if b.gone[i] || m.processes[i] == nil {
			continue
		}
		returned := b.returned(m, i)
		switch {
		case !engine.Alive(m.processes[i]):
			var known []string
			if m.here[i] > 0 || bar.left[i] != "" {
				known = append(known, "it had arrived")
			}
			if n.howEnded() == "" {
				known = append(known, "it was restarted meanwhile")
			}
			missing, ended = append(missing, absence{n, known, n.name}), true
		case m.here[i] > 0:
		case returned == "":
			missing = append(missing, absence{n, elsewhere(i), n.name})
		case b.hasLed(m, n):
			causes = append(causes, absence{nil, []string{returned}, n.name})
		default:
			followed = append(followed, absence{nil, []string{returned}, n.name})
		}
	}
	if bar.joined && m.here[theTest] == 0 {
		known := elsewhere(theTest)
		if len(known) == 0 {
			known = []string{"it has not called Cluster.Barrier"}
		}
		missing = append(missing, absence{nil, known, TheTest})
	}
	switch { // others might still have come
	case ended:
		return missing
	case len(causes) > 0:
		return causes
	case len(followed) > 0:
		return followed
	}
	return missing
}

// find asks those who are missing where they are.
func (b *barriers) find(missing []absence) []Missing {
	ctx, cancel := context.WithTimeout(b.over, whereTime)
	defer cancel()
	found := make([]Missing, len(missing))
	var wg sync.WaitGroup
	for i, a := range missing {
		wg.Go(func() { found[i] = a.find(ctx) })
	}
	wg.Wait()
	return found
}

func (a *absence) find(ctx context.Context) Missing {
	m := Missing{Node: a.name}
	known := a.known
	if n := a.node; n != nil {
		var more []string
		if more, m.Stack = n.whereabouts(ctx); len(more) > 0 {
			known = append(known, more...)
		}
	}
	m.Reason = strings.Join(known, "; ")
	return m
}

// howEnded is why the node's process has ended; "" while it runs.
func (n *node) howEnded() string {
	p, running := n.lives.Now()
	if running {
		return ""
	}
	if asked := n.lives.Asked(); asked != "" {
		return asked
	}
	exit := p.Exit()
	return "it has ended (" + exit.String() + ")"
}

// whereabouts says what the node does, or why it does not say.
func (n *node) whereabouts(ctx context.Context) (where []string, stack string) {
	if how := n.howEnded(); how != "" {
		return []string{how}, ""
	}
	if n.lives.Paused() {
		return []string{"paused by the test"}, ""
	}
	var d Dump
	p, _ := n.lives.Now()
	n.run.(*runsBinary).ask(ctx, p, 0, &d)
	if d.Silent != "" {
		return []string{"it " + d.Silent}, ""
	}
	for _, s := range d.Stuck() {
		where = append(where, s.String())
	}
	if len(where) == 0 {
		return []string{"no function is running on it"}, ""
	}
	return where, callStacks(d.Stacks)
}

// callStacks returns the stacks of the goroutines that run the functions that the
// test has called. Frames of dist itself are left out.
func callStacks(stacks string) string {
	var b strings.Builder
	for _, g := range parseStacks(stacks) {
		frames, _, ok := g.called()
		if !ok {
			continue
		}
		fmt.Fprintf(&b, "goroutine [%s]:\n", g.state)
		for _, f := range frames {
			fmt.Fprintf(&b, "%s\n\t%s\n", f.function, f.position)
		}
	}
	return b.String()
}

// Barrier has the test wait at a barrier of the nodes of a group.
func (l *Hold) Barrier(ctx context.Context, group, name string) error {
	op := fmt.Sprintf("wait at barrier %q", name)
	g, err := l.meets(group)
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	err = g.barriers.wait(ctx, theTest, name, nil)
	if err == errBarriersOver {
		return fmt.Errorf("%s: %w", op, l.overError())
	}
	if e, ok := errors.AsType[*BarrierError](err); ok && unattended.Of(ctx) == nil {
		g.tell(e)
	}
	return err
}

// Leave has nodes, by their places, no longer be waited for at barriers.
func (l *Hold) Leave(places ...int) {
	for _, p := range places {
		if n := l.nodes[p]; n.group.barriers != nil {
			n.group.barriers.part(n.index)
		}
	}
}

// HasLeft reports whether a node has left.
func (l *Hold) HasLeft(place int) bool {
	n := l.nodes[place]
	if n.group.barriers == nil {
		return false
	}
	b := n.group.barriers
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.gone[n.index]
}

// Join has the nodes of a group wait for the test at barriers.
func (l *Hold) Join(group string, names ...string) error {
	g, err := l.meets(group)
	if err != nil {
		return fmt.Errorf("join barriers %q: %w", names, err)
	}
	for _, name := range names {
		g.barriers.join(name)
	}
	return nil
}

// meets returns the group whose nodes can meet at barriers.
func (l *Hold) meets(name string) (*group, error) {
	var names []string
	for _, g := range l.groups {
		if g.Name != name {
			names = append(names, g.Name)
			continue
		}
		if g.barriers == nil {
			return nil, ErrNoBarriers
		}
		return g, nil
	}
	return nil, fmt.Errorf("each group has barriers of its own, and the cluster has the groups %s: use Cluster.Group", strings.Join(names, ", "))
}

// ErrNoBarriers is the error for nodes that run a program.
var ErrNoBarriers = errors.New("the nodes run no functions, so they cannot arrive: barriers need nodes of the test binary")

// tell notes that the test knows, by e, which nodes have ended.
func (g *group) tell(e *BarrierError) {
	for _, n := range g.nodes {
		if slices.ContainsFunc(e.Missing, func(m Missing) bool { return m.Node == n.name }) && n.howEnded() != "" {
			p, _ := n.lives.Now()
			n.lives.Tell(p)
		}
	}
}

// An inbox answers the requests that a process sends to the test side. A process can
// be one node after the other: the node that it is at the time answers.
type inbox struct {
	node atomic.Pointer[runsBinary]

	mu    sync.Mutex
	waits map[uint64]*arrival
}

// An arrival is a wait that a second request of the node can end. The two requests
// may be served in any order.
type arrival struct {
	ctx    context.Context
	cancel context.CancelFunc
}

func newInbox() *inbox { return &inbox{waits: make(map[uint64]*arrival)} }

func (i *inbox) arrival(id uint64) *arrival {
	i.mu.Lock()
	defer i.mu.Unlock()
	a := i.waits[id]
	if a == nil {
		a = &arrival{}
		a.ctx, a.cancel = context.WithCancel(context.Background())
		i.waits[id] = a
	}
	return a
}

func (i *inbox) handle(ctx context.Context, method string, body []byte) ([]byte, error) {
	b := i.node.Load()
	if b == nil {
		return nil, errBarriersOver
	}
	switch method {
	case MethodSay:
		return nil, b.say(body)
	case MethodEmit:
		return nil, b.take(ctx, body)
	case MethodBarrier, MethodBarrierLeave:
		return i.meet(ctx, b, method, body)
	}
	return nil, fmt.Errorf("the test process does not know the request %q", method)
}

// meet answers requests about barriers.
func (i *inbox) meet(ctx context.Context, b *runsBinary, method string, body []byte) ([]byte, error) {
	r, err := wire.Unmarshal[BarrierRequest](body)
	if err != nil {
		return nil, fmt.Errorf("decode an arrival at a barrier: %w", err)
	}
	a := i.arrival(r.ID)
	if method == MethodBarrierLeave {
		a.cancel()
		return nil, nil
	}
	defer context.AfterFunc(ctx, a.cancel)() // the process has ended
	defer func() {
		a.cancel()
		i.mu.Lock()
		delete(i.waits, r.ID)
		i.mu.Unlock()
	}()
	err = b.n.group.barriers.wait(a.ctx, b.n.index, r.Name, b.stepOf(r.Step))
	var answer BarrierAnswer
	if e := (*BarrierError)(nil); errors.As(err, &e) {
		answer = BarrierAnswer{Failed: true, GaveUp: e.Err != nil, Arrived: e.Arrived, Missing: e.Missing}
	} else if err != nil {
		return nil, err
	}
	return wire.Marshal(answer)
}
