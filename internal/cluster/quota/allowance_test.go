//go:build unix

package quota

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/testenv"
)

func open(t *testing.T, dir string) *Allowance {
	a := New("example.com/p", func() (string, error) { return dir, nil })
	t.Cleanup(a.Close)
	return a
}

func acquire(t *testing.T, a *Allowance, r Request) *Grant {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	g, err := a.Acquire(ctx, r)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// Twenty processes of five nodes with room for ten, four times each.
func TestManyProcessesShareLittleRoom(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var wg sync.WaitGroup
	var now, most atomic.Int32
	for i := range 20 {
		p := newPlayer(t, dir, fmt.Sprint("p", i), 10)
		wg.Go(func() {
			for range 4 {
				p.say("acquire T 5")
				if got := p.hears("granted"); got != "granted T 0" {
					t.Errorf("%s", got)
				}
				n := now.Add(5)
				for m := most.Load(); n > m && !most.CompareAndSwap(m, n); m = most.Load() {
				}
				now.Add(-5) // before others may have it
				p.say("release T")
				p.hears("released")
			}
		})
	}
	wg.Wait()
	if most.Load() > 10 {
		t.Errorf("%d nodes at once", most.Load())
	}
}

func TestEachWantsMoreThanHalf(t *testing.T) {
	dir := t.TempDir()
	p, q := newPlayer(t, dir, "p", 10), newPlayer(t, dir, "q", 10)
	p.say("acquire A 6")
	p.hears("granted A 0")
	q.say("acquire B 6")
	waiting(t, dir, 1)
	// p has one already: it does not wait, though q is in the queue.
	p.say("acquire C 6")
	if got := p.hears("granted C"); got != "granted C 2" {
		t.Errorf("%s", got)
	}
	p.say("release A")
	p.hears("released A")
	if !q.silent("granted") {
		t.Error("granted though six of ten are in use")
	}
	p.say("release C")
	q.hears("granted B 0")
}

func TestFirstComeFirstServed(t *testing.T) {
	dir := t.TempDir()
	p := newPlayer(t, dir, "p", 10)
	p.say("acquire P 8")
	p.hears("granted")
	var queue []*player
	for i, n := range []int{9, 1, 10, 2, 2} { // the small ones would fit at once
		q := newPlayer(t, dir, fmt.Sprint("q", i), 10)
		q.say("acquire Q %d", n)
		waiting(t, dir, i+1)
		queue = append(queue, q)
	}
	p.say("release P")
	queue[0].hears("granted")
	queue[1].hears("granted") // 9 + 1
	for _, q := range queue[2:] {
		if !q.silent("granted") {
			t.Error("granted out of turn")
		}
	}
	queue[0].say("release Q")
	queue[0].hears("released")
	queue[1].say("release Q")
	queue[2].hears("granted")
	queue[2].say("release Q")
	queue[3].hears("granted")
	queue[4].hears("granted")
}

func TestKilledHolderMakesRoom(t *testing.T) {
	dir := t.TempDir()
	p, q := newPlayer(t, dir, "p", 10), newPlayer(t, dir, "q", 10)
	p.say("acquire P 10")
	p.hears("granted")
	q.say("acquire Q 10")
	waiting(t, dir, 1)
	// One that waits and is killed is in nobody's way either.
	first := newPlayer(t, dir, "first", 10)
	first.say("acquire F 10")
	waiting(t, dir, 2)
	first.cmd.Process.Kill()
	p.cmd.Process.Kill()
	q.hears("granted")
	r := newPlayer(t, dir, "r", 10)
	r.say("acquire R 10")
	q.say("release Q")
	r.hears("granted")
	for _, o := range []*player{q, r} {
		o.in.Close()
		o.gone()
	}
	// Nothing is left of them, the killed ones included.
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) != 1 {
		t.Errorf("left behind: %q", left)
	}
}

// TestKilledAnywhere: whatever a process does when it is killed, the others get what it
// had, and nothing is left of it.
func TestKilledAnywhere(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := t.TempDir()
	var wg sync.WaitGroup
	for i := range 4 {
		random := rand.New(rand.NewPCG(1, uint64(i)))
		wg.Go(func() {
			for range 15 {
				p := newPlayer(t, dir, "killed", 10)
				p.say("idle 1")
				for range 50 {
					p.say("acquire T 5")
					p.say("release T")
				}
				for range random.IntN(20) {
					p.hears("granted")
				}
				p.cmd.Process.Kill()
				p.gone()
			}
		})
	}
	wg.Wait()
	p := newPlayer(t, dir, "p", 10)
	p.say("acquire P 10")
	p.hears("granted P 0")
	p.in.Close()
	p.gone()
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) != 1 {
		t.Errorf("left behind: %q", left)
	}
}

func TestStoppedProcessesAreNotWaitedFor(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := t.TempDir()
	p, q, r := newPlayer(t, dir, "p", 10), newPlayer(t, dir, "q", 10), newPlayer(t, dir, "r", 10)
	p.say("hurry") // q may have just locked the directory
	r.say("hurry")
	p.say("acquire P 10")
	p.hears("granted")
	q.say("acquire Q 5")
	waiting(t, dir, 1)
	r.say("acquire R 5")
	waiting(t, dir, 2)
	q.cmd.Process.Signal(syscall.SIGSTOP)
	p.say("release P")
	r.hears("granted")
	q.cmd.Process.Signal(syscall.SIGCONT)
	q.hears("granted")
}

// TestStoppedWithTheLock: what is taken and given back while a process is stopped that
// had just locked the directory is not lost to others, before the first use included.
func TestStoppedWithTheLock(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stopped := func() {
		fd, err := openLocked(filepath.Join(dir, lockFile), syscall.O_CREAT)
		for errors.Is(err, syscall.EWOULDBLOCK) {
			fd, err = openLocked(filepath.Join(dir, lockFile), syscall.O_CREAT)
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { syscall.Close(fd) })
	}
	stopped()
	p, q := newPlayer(t, dir, "p", 10), newPlayer(t, dir, "q", 10)
	p.say("hurry")
	q.say("hurry")
	p.say("acquire P 10")
	p.hears("granted P 0")
	q.say("acquire Q 5")
	waiting(t, dir, 1)
	stopped()
	p.say("release P")
	q.hears("granted Q 0")
}

// TestNoDescriptor: what a process takes that has none left is counted later, and
// does no harm to the others.
func TestNoDescriptor(t *testing.T) {
	dir := t.TempDir()
	p := newPlayer(t, dir, "p", 10)
	p.say("acquire P 10")
	p.hears("granted")
	a := open(t, dir)
	func() {
		var was syscall.Rlimit
		if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &was); err != nil {
			t.Fatal(err)
		}
		defer syscall.Setrlimit(syscall.RLIMIT_NOFILE, &was)
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 0, Max: was.Max}); err != nil {
			t.Fatal(err)
		}
		acquire(t, a, Request{Nodes: 1, Total: 10}) // tests are worth more than the limit
	}()
	a.Open() // there are some again
	if have := files(t, dir); len(have) != 2 || have[0].tests+have[1].tests != 11 {
		t.Errorf("they say %+v", have)
	}
}

func TestWaitingIsAnnounced(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := t.TempDir()
	p, q := newPlayer(t, dir, "p", 10), newPlayer(t, dir, "q", 10)
	p.say("acquire TestHolder 8")
	p.hears("granted")
	q.say("acquire TestWaiter 5 2500")
	want := fmt.Sprintf("5 nodes requested, 8 of 10 in use: TestHolder of example.com/p (pid %d) has held 8 nodes for ", p.cmd.Process.Pid)
	for _, line := range []string{q.hears("announce TestWaiter"), q.hears("busy TestWaiter")} {
		if !strings.Contains(line, want) {
			t.Errorf("%s", line)
		}
	}
	waiting(t, dir, 0)
}

func TestIdleNodesAreGivenUp(t *testing.T) {
	dir := t.TempDir()
	p, q, r := newPlayer(t, dir, "p", 10), newPlayer(t, dir, "q", 10), newPlayer(t, dir, "r", 10)
	p.say("idle 4")
	p.hears("idle")
	q.say("idle 5")
	q.hears("idle")
	r.say("acquire R 6")
	r.hears("granted R 0")
	r.say("acquire S 9") // it holds R: more than there is
	r.hears("granted S")
}

func TestTooLargeWaitsUntilItIsAlone(t *testing.T) {
	dir := t.TempDir()
	p, q, r := newPlayer(t, dir, "p", 10), newPlayer(t, dir, "q", 10), newPlayer(t, dir, "r", 10)
	p.say("acquire P 1")
	p.hears("granted")
	r.say("idle 3")
	r.hears("idle")
	q.say("acquire Q 64")
	r.hears("gave 3")
	waiting(t, dir, 1)
	if !q.silent("granted") {
		t.Error("granted though it is not alone")
	}
	p.say("release P")
	q.hears("granted Q 0")
}

// Cut, changed, removed, foreign: a damaged file does no harm to the others, and none
// to its process as soon as that does something.
func TestDamagedTable(t *testing.T) {
	all := func(do func(file string) error) func(dir string) error {
		return func(dir string) error {
			files, _ := filepath.Glob(filepath.Join(dir, "*"))
			if len(files) < 3 {
				return fmt.Errorf("there are %q", files)
			}
			for _, file := range files {
				if err := do(file); err != nil {
					return err
				}
			}
			return nil
		}
	}
	instead := func(other func(file string) error) func(dir string) error {
		return all(func(file string) error {
			if err := os.Remove(file); err != nil {
				return err
			}
			return other(file)
		})
	}
	// What nobody vouches for.
	lies := []string{
		record{id: 1, pid: 1, tests: 9999, wants: 9999, ticket: 1}.file(),
		record{id: 2, pid: 1, spare: most, wants: most, ticket: 1}.file(),
		record{id: 3, pid: 1, kept: most, wants: 1, ticket: most}.file(),
	}
	for _, test := range []struct {
		name   string
		damage func(dir string) error
	}{
		{"empty", all(func(file string) error { return os.WriteFile(file, nil, 0o600) })},
		{"garbage", all(func(file string) error { return os.WriteFile(file, []byte(strings.Repeat("\x00\xff\n", 1000)), 0o600) })},
		{"removed", all(os.Remove)},
		{"renamed", all(func(file string) error { return os.Rename(file, file+"0") })},
		{"directories", instead(func(file string) error { return os.Mkdir(file, 0o700) })},
		{"links", instead(func(file string) error { return os.Symlink("/dev/zero", file) })},
		{"pipes", instead(func(file string) error { return syscall.Mkfifo(file, 0o600) })},
		{"of others", instead(func(file string) error { return os.WriteFile(file, nil, 0o600) })},
		{"all removed", os.RemoveAll},
		{"lies", func(dir string) error {
			for _, name := range lies {
				if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
					return err
				}
			}
			return nil
		}},
		{"of an earlier release", func(dir string) error {
			table := "dist allowance 1 0000000000000003 0000002b 00000000\np0000000000000001 1 9999 0 0 9999 1 0 \"\" \"\"\n"
			err := os.WriteFile(filepath.Join(dir, "table"), []byte(table), 0o600)
			return errors.Join(err, os.WriteFile(filepath.Join(dir, "alive"), nil, 0o600), syscall.Mkfifo(filepath.Join(dir, "p0000000000000001"), 0o600))
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "allowance")
			place := func() (string, error) { return dir, os.MkdirAll(dir, 0o700) }
			a, b := New("a", place), New("b", place)
			t.Cleanup(a.Close)
			t.Cleanup(b.Close)
			g := acquire(t, a, Request{Nodes: 6, Total: 10, Test: "A"})
			acquire(t, b, Request{Nodes: 1, Total: 10, Test: "B"}).Release()
			if err := test.damage(dir); err != nil {
				t.Fatal(err)
			}
			acquire(t, b, Request{Nodes: 1, Total: 10, Test: "B"}).Release()
			acquire(t, a, Request{Nodes: 1, Total: 10, Test: "A"}).Release()
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			var busy *Busy
			if _, err := b.Acquire(ctx, Request{Nodes: 5, Total: 10, Test: "B"}); !errors.As(err, &busy) || busy.Used != 6 {
				t.Errorf("beside 6 of 10: %v", err)
			}
			g.Release()
			acquire(t, b, Request{Nodes: 5, Total: 10, Test: "B"}).Release()
		})
	}
}

// TestPlace: what other machines have left long ago goes with the first use on this one.
func TestPlace(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", "")
	dir, err := Place()
	if err != nil {
		t.Fatal(err)
	}
	old, live := filepath.Join(filepath.Dir(dir), "m-old"), filepath.Join(filepath.Dir(dir), "m-live")
	for _, other := range []string{old, live} {
		if err := os.MkdirAll(filepath.Join(other, "x"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	then := time.Now().Add(-oldAge - time.Hour)
	if err := errors.Join(os.Chtimes(old, then, then), os.Remove(dir)); err != nil {
		t.Fatal(err)
	}
	if again, err := Place(); err != nil || again != dir {
		t.Errorf("%q, then %q: %v", dir, again, err)
	}
	left, _ := filepath.Glob(filepath.Join(filepath.Dir(dir), "*"))
	if !slices.Equal(left, []string{live, dir}) {
		t.Errorf("there are %q", left)
	}
}

func TestNoPlace(t *testing.T) {
	want := errors.New("read-only file system")
	a := New("a", func() (string, error) { return "", want })
	defer a.Close()
	var said []string
	for range 3 {
		g := acquire(t, a, Request{Nodes: 600, Total: 10, Warn: func(s string) { said = append(said, s) }})
		defer g.Release()
	}
	if len(said) != 1 || !strings.Contains(said[0], "is not limited: read-only file system") {
		t.Errorf("said %q", said)
	}
}

func TestNoDirectoryThere(t *testing.T) {
	a := New("a", func() (string, error) { return filepath.Join(t.TempDir(), "missing"), nil })
	defer a.Close()
	said := ""
	acquire(t, a, Request{Nodes: 60, Total: 10, Warn: func(s string) { said = s }}).Release()
	if !strings.Contains(said, "is not limited: ") {
		t.Errorf("said %q", said)
	}
}

// A test that runs go test itself: what it has is no reason for that to wait.
func TestDescendantsDoNotWait(t *testing.T) {
	dir := t.TempDir()
	a := open(t, dir)
	g := acquire(t, a, Request{Nodes: 10, Total: 10, Test: "Outer"})
	defer g.Release()
	p := newPlayer(t, dir, "inner", 10)
	p.say("acquire Inner 5")
	p.hears("granted Inner 5")
}

func TestWaitersOfOneProcess(t *testing.T) {
	dir := t.TempDir()
	p, q := newPlayer(t, dir, "p", 10), newPlayer(t, dir, "q", 10)
	p.say("acquire P 10")
	p.hears("granted")
	for i := range 5 {
		q.say("acquire Q%d 3", i)
	}
	q.say("acquire late 3 100")
	q.hears("busy late")
	p.say("release P")
	for i := range 5 { // one waits for the machine, the others for nobody then
		q.hears(fmt.Sprintf("granted Q%d", i))
	}
}

func TestUnprivilegedUserWithReadOnlyHome(t *testing.T) {
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o500); err != nil {
		t.Fatal(err)
	}
	if os.Geteuid() == 0 {
		if err := exec.Command("chattr", "+i", dir).Run(); err != nil {
			t.Skip("root writes everywhere here")
		}
		defer exec.Command("chattr", "-i", dir).Run()
	}
	a := open(t, dir)
	heard := 0
	for range 2 {
		acquire(t, a, Request{Nodes: 11, Total: 10, Warn: func(string) { heard++ }}).Release()
	}
	if heard != 1 {
		t.Errorf("said %d times that there is no limit", heard)
	}
}

func BenchmarkLease(b *testing.B) {
	for _, others := range []int{0, 20} {
		b.Run(fmt.Sprintf("beside %d", others), func(b *testing.B) {
			dir := b.TempDir()
			for range others {
				o := New("example.com/other/package", func() (string, error) { return dir, nil })
				defer o.Close()
				o.Acquire(b.Context(), Request{Nodes: 1, Total: 100, Test: "TestOther"})
			}
			a := New("example.com/p", func() (string, error) { return dir, nil })
			defer a.Close()
			for b.Loop() {
				g, err := a.Acquire(b.Context(), Request{Nodes: 3, Total: 100, Test: "TestX"})
				if err != nil {
					b.Fatal(err)
				}
				g.Release()
			}
		})
	}
}

func BenchmarkOpen(b *testing.B) {
	dir := b.TempDir()
	for b.Loop() {
		a := New("example.com/p", func() (string, error) { return dir, nil })
		a.Open()
		a.Close()
	}
}

// The owner of a run's clusters is above all test binaries, and waits for none of them.
func TestOwnerExcusesNobody(t *testing.T) {
	parent := table{{id: 1, pid: os.Getppid(), tests: 10}}
	for owner, want := range map[int]bool{0: true, os.Getppid(): false} {
		w := &waiter{Request: Request{Owner: owner}}
		if got := w.excused(parent, &ask{id: 2}); got != want {
			t.Errorf("with owner %d: excused is %v", owner, got)
		}
	}
}
