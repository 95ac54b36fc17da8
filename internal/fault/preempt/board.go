package preempt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/gofrs/flock"

	"github.com/distkit/dist/internal/fault/preempt/hook"
	"github.com/distkit/dist/internal/fault/preempt/sitename"
)

// ErrNotInstrumented refuses the preemption of a node that has no Board.
var ErrNotInstrumented = errors.New("the node is not instrumented")

// A Board parks and releases the goroutines of one node. It is safe for concurrent use, but calls of Park
// must not overlap. A nil Board has nothing to release or close.
type Board struct {
	path string
	lock *flock.Flock // tells parked goroutines that this process is alive

	mu      sync.Mutex
	shared  *hook.Board // nil once it is closed
	unmap   func()
	sites   []Site          // of the current process
	catches map[uint32]int  // by site: how many goroutines it has parked in the current process
	busy    map[uint32]bool // the sites that the process reaches in its ordinary work
	owners  [len(hook.Board{}.Spots)]int
}

// NewBoard creates a Board in a directory. With public, processes of other users can use it.
func NewBoard(dir string, public bool) (_ *Board, err error) {
	f, err := os.CreateTemp(dir, "preempt-*")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := &Board{path: f.Name(), lock: flock.New(f.Name())}
	// Write the file instead of truncating it: on a full disk, a store to a hole would raise SIGBUS.
	if _, err = f.Write(make([]byte, unsafe.Sizeof(hook.Board{}))); err == nil && public {
		err = f.Chmod(0o666)
	}
	if err == nil {
		err = b.lock.Lock()
	}
	if err == nil {
		b.shared, b.unmap, err = hook.Map(int(f.Fd()))
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// Begin prepares the Board for a new process of an executable, after the previous process has exited. It returns the variable for
// that process's environment.
func (b *Board) Begin(executable string) (variable string, err error) {
	sites, err := Sites(executable)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.shared != nil {
		for i := range b.shared.Spots {
			b.shared.Spots[i].State.Store(hook.Free)
		}
	}
	b.sites, b.catches, b.busy = sites, make(map[uint32]int), make(map[uint32]bool)
	clear(b.owners[:])
	b.beginCount()
	return hook.Env + "=" + b.path, err
}

// busyAfter is how many arrivals between two requests make a site part of the ordinary work.
const busyAfter = 8

// beginCount makes the sites count their arrivals. While no spot is open, a countdown that ends parks no goroutine.
func (b *Board) beginCount() {
	for _, s := range b.sites {
		if b.shared != nil && !b.busy[s.ID] {
			atomic.StoreUint32(b.shared.Slot(s.ID), s.ID&^hook.Countdown|busyAfter)
		}
	}
}

func (b *Board) endCount() {
	for _, s := range b.sites {
		if atomic.LoadUint32(b.shared.Slot(s.ID)) == 0 {
			b.busy[s.ID] = true
		}
	}
	clear(b.shared.Slots[:])
}

// Close removes the Board. Goroutines that are still parked resume.
func (b *Board) Close() {
	if b == nil {
		return
	}
	b.ReleaseAll()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.shared != nil {
		b.unmap()
		b.shared = nil
	}
	b.lock.Close()
	os.Remove(b.path)
}

// A Request says which goroutines to park.
type Request struct {
	ID       int      // identifies the goroutines for Release; not 0
	Sites    []string // see [Select]; nil: any
	Fraction float64  // the fraction of those sites to arm; 0: all
	Rare     bool     // arm only sites that the process has rarely reached so far
	Limit    int      // the maximum number of goroutines; 0: as many as the Board has room for
	Window   time.Duration
	Seed     uint64
}

// A Parked is a goroutine that is parked at a site.
type Parked struct {
	Site
	Stack string // two lines for each frame, as in a panic
}

// Where returns the name by which a Request parks such a goroutine again: the site, and its caller.
func (g Parked) Where() string { return sitename.WithCaller(g.Name, g.Caller) }

// String returns the position, the source line and the stack.
func (g Parked) String() string {
	_, operation, _ := strings.Cut(g.Name, ": ")
	stack := strings.ReplaceAll(strings.TrimSpace(g.Stack), "\n", "\n  ")
	return fmt.Sprintf("%s:%d, %s:\n  %d | %s\n  %s", g.File, g.Line, operation, g.Line, g.Source, stack)
}

// Check returns an error if a Request cannot be served.
func (b *Board) Check(r Request) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, err := b.candidates(r)
	return err
}

func (b *Board) candidates(r Request) ([]Site, error) {
	switch {
	case b.shared == nil:
		return nil, errors.New("the node has been removed")
	case len(b.sites) == 0:
		return nil, errors.New("the node has not been started, or its program has no instrumented code that synchronizes")
	case r.Sites == nil:
		return b.sites, nil
	}
	return Select(b.sites, r.Sites)
}

// pollInterval is the interval between checks of the armed sites.
const pollInterval = 500 * time.Microsecond

// Park arms sites, each of which parks at most one goroutine. It disarms them when the window is over, the limit is reached, no
// armed site is left, or ctx ends. The goroutines stay parked until they are released.
func (b *Board) Park(ctx context.Context, r Request) ([]Parked, error) {
	a, err := b.arm(r)
	if err != nil {
		return nil, err
	}
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < r.Window; time.Sleep(pollInterval) {
		if b.poll(a, float64(time.Since(began))/float64(r.Window)) {
			break
		}
	}
	return b.disarm(a), nil
}

// An attempt is a Request whose sites are armed.
type attempt struct {
	id    int
	sites map[uint32]Site
	spots []int
}

func (b *Board) arm(r Request) (attempt, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := attempt{id: r.ID, sites: make(map[uint32]Site)}
	candidates, err := b.candidates(r)
	if err != nil {
		return a, err
	}
	b.endCount()
	for i := range b.shared.Spots {
		if (r.Limit == 0 || len(a.spots) < r.Limit) && b.shared.Spots[i].State.CompareAndSwap(hook.Free, hook.Open) {
			a.spots, b.owners[i] = append(a.spots, i), r.ID
		}
	}
	random := rand.New(rand.NewPCG(r.Seed, 0))
	filters := b.shared.Callers[:]
	for _, s := range candidates {
		if r.Rare && b.busy[s.ID] {
			continue
		}
		// The busiest sites would win every time, so a site that has already parked goroutines is less likely to be armed.
		if turns := float64(1 + b.catches[s.ID]); r.Fraction > 0 && random.Float64()*turns*turns*turns >= r.Fraction {
			continue
		}
		if s.Caller != "" && len(filters) > 0 {
			filters[0].Store(hook.Filter(s.ID, s.Caller))
			filters = filters[1:]
		}
		a.sites[s.ID] = s
		countdown := 1
		if b.busy[s.ID] { // the first goroutine to arrive is often at the same point of its work
			countdown += random.IntN(2) * random.IntN(8)
		}
		atomic.StoreUint32(b.shared.Slot(s.ID), s.ID&^hook.Countdown|uint32(countdown))
	}
	return a, nil
}

// poll reports whether an attempt can park no more goroutines. As its window elapses, from 0 to 1, its sites drop their
// countdowns and then their caller filters.
func (b *Board) poll(a attempt, elapsed float64) (done bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.shared == nil {
		return true
	}
	parked := 0
	for _, i := range a.spots {
		if b.shared.Spots[i].State.Load() == hook.Parked {
			parked++
		}
	}
	// The caller may have been renamed since the plan was saved.
	if elapsed > 0.75 {
		b.dropFilters()
	}
	if elapsed > 0.4 {
		for id := range a.sites {
			if armed := atomic.LoadUint32(b.shared.Slot(id)); armed&hook.Countdown > 1 {
				atomic.CompareAndSwapUint32(b.shared.Slot(id), armed, armed&^hook.Countdown|1)
			}
		}
	}
	return parked == min(len(a.spots), len(a.sites))
}

func (b *Board) dropFilters() {
	for i := range b.shared.Callers {
		b.shared.Callers[i].Store(0)
	}
}

func (b *Board) disarm(a attempt) (parked []Parked) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.shared == nil {
		return nil
	}
	for id := range a.sites {
		atomic.StoreUint32(b.shared.Slot(id), 0)
	}
	b.dropFilters()
	defer b.beginCount()
	for _, i := range a.spots {
		// Release a goroutine that has not yet reported its site. Otherwise a failure could have a cause that is not recorded.
		spot := &b.shared.Spots[i]
		if spot.State.CompareAndSwap(hook.Open, hook.Free) || spot.State.CompareAndSwap(hook.Claimed, hook.Released) || spot.State.Load() != hook.Parked {
			continue
		}
		site, armed := a.sites[spot.Site]
		if !armed { // its countdown had ended just before the spot was opened
			spot.State.Store(hook.Released)
			continue
		}
		b.catches[site.ID]++
		g := Parked{site, string(spot.Stack[:min(int(spot.Length), len(spot.Stack))])}
		g.Caller = append(strings.Split(g.Stack, "\n"), "", "")[2]
		parked = append(parked, g)
	}
	return parked
}

// Release resumes the goroutines of a Request, as soon as their process runs.
func (b *Board) Release(id int) { b.release(func(owner int) bool { return owner == id }) }

// ReleaseAll is like Release, for all requests.
func (b *Board) ReleaseAll() { b.release(func(int) bool { return true }) }

// stopDelay is how long goroutines stay parked after their process begins to shut down.
const stopDelay = 50 * time.Millisecond

// Stopping releases all goroutines soon, or when done is called. A shutdown may race with them, but also waits for them.
func (b *Board) Stopping() (done func()) {
	timer := time.AfterFunc(stopDelay, b.ReleaseAll)
	return func() {
		timer.Stop()
		b.ReleaseAll()
	}
}

func (b *Board) release(matches func(owner int) bool) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, owner := range b.owners {
		if b.shared != nil && matches(owner) {
			state := &b.shared.Spots[i].State
			_ = state.CompareAndSwap(hook.Open, hook.Free) || state.CompareAndSwap(hook.Claimed, hook.Released) || state.CompareAndSwap(hook.Parked, hook.Released)
		}
	}
}

// Goroutines lists the goroutines that one Request has parked.
type Goroutines []Parked

// String lists their positions.
func (all Goroutines) String() string {
	var positions []string
	for _, g := range all {
		positions = append(positions, fmt.Sprintf("%s:%d", g.File, g.Line))
	}
	return cmp.Or(strings.Join(positions, ", "), "no goroutine has arrived")
}
