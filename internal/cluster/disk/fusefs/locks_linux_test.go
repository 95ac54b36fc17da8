package fusefs

import (
	"bufio"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/testenv"
)

var lockCalls = flag.Int("lock-calls", 1000, "how many random calls TestLocksAsInAPlainDirectory makes")

func init() { lives["locker"] = serveLocks }

// serveLocks makes the calls that it reads from a socket, each "VERB FILE TYPE START LENGTH", on two open
// files of "db". It first says its process id.
func serveLocks(addr string) error {
	conn := must(net.Dial("unix", addr))
	open := func() int { return must(unix.Open("db", unix.O_RDWR|unix.O_CREAT|unix.O_CLOEXEC, 0o600)) }
	fds := [2]int{open(), open()}
	fmt.Fprintln(conn, os.Getpid())
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		var (
			verb, kind, result string
			file               int
			lock               unix.Flock_t
			err                error
		)
		fmt.Sscan(lines.Text(), &verb, &file, &kind, &lock.Start, &lock.Len)
		lock.Type = map[string]int16{"r": unix.F_RDLCK, "w": unix.F_WRLCK, "u": unix.F_UNLCK}[kind]
		how := map[string]int{"r": unix.LOCK_SH, "w": unix.LOCK_EX, "u": unix.LOCK_UN}[kind]
		switch fd := fds[file]; verb {
		case "child":
			err = locker("").Start()
		case "reopen":
			err = unix.Close(fd)
			fds[file] = open()
		case "flock":
			err = unix.Flock(fd, how|unix.LOCK_NB)
		case "flock-wait":
			err = unix.Flock(fd, how)
		case "test", "holder":
			err = unix.FcntlFlock(uintptr(fd), unix.F_GETLK, &lock)
			if result = fmt.Sprint(lock.Type == unix.F_UNLCK, " "); verb == "holder" {
				result = fmt.Sprint(lock.Pid, " ", lock.Start, " ", lock.Len, " ")
			}
		default:
			cmd := map[string]int{"posix": unix.F_SETLK, "posix-wait": unix.F_SETLKW, "ofd": unix.F_OFD_SETLK, "ofd-wait": unix.F_OFD_SETLKW}[verb]
			err = unix.FcntlFlock(uintptr(fd), cmd, &lock)
		}
		fmt.Fprintf(conn, "%s%v\n", result, err)
	}
	return nil
}

// locker is the command for another such process, with this one's socket unless addr is set.
func locker(addr string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe")
	if addr != "" {
		cmd.Env = append(os.Environ(), envLife+"=locker", envLife+"_ARG="+addr, "GORACE=atexit_sleep_ms=0")
	}
	return cmd
}

// A peer is a process in serveLocks.
type peer struct {
	net.Conn
	answers *bufio.Reader
	pid     string
}

func (p *peer) send(call string) { must(fmt.Fprintln(p, call)) }
func (p *peer) answer() string   { return strings.TrimSpace(must(p.answers.ReadString('\n'))) }

func (p *peer) call(call string) string {
	p.send(call)
	return p.answer()
}

// peers starts processes, which exit when the test ends.
type peers struct {
	t *testing.T
	net.Listener
}

func newPeers(t *testing.T) peers {
	l := must(net.Listen("unix", fmt.Sprintf("@dist-locks-%x", rand.Uint64())))
	t.Cleanup(func() { l.Close() })
	return peers{t, l}
}

func (all peers) accept() *peer {
	conn := must(all.Accept())
	all.t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(5 * time.Minute))
	p := &peer{Conn: conn, answers: bufio.NewReader(conn)}
	p.pid = p.answer()
	return p
}

func (all peers) in(dir string) *peer {
	cmd := locker(all.Addr().String())
	cmd.Dir = dir
	check(cmd.Start())
	all.t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	return all.accept()
}

// on returns the main process of a node, and kill, which returns when that has exited.
func (all peers) on(b *bench) (main *peer, kill func()) {
	p := b.start("locker", all.Addr().String())
	kill = sync.OnceFunc(func() { unix.Kill(-p.Process.Pid, unix.SIGKILL); p.Wait() })
	all.t.Cleanup(kill)
	return all.accept(), kill
}

func (all peers) childOf(p *peer) *peer {
	p.call("child")
	return all.accept()
}

// Two processes of a node and one outside get the same answers as three in a plain directory.
func TestLocksAsInAPlainDirectory(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	b, all, dir := newBench(t), newPeers(t), t.TempDir()
	main, _ := all.on(b)
	ours, plain := []*peer{main, all.childOf(main), all.in(b.dir)}, []*peer{all.in(dir), all.in(dir), all.in(dir)}
	for _, file := range "01" { // the child has closed its copies, which would delay the first conflicts
		main.call("reopen " + string(file))
	}
	r := rand.New(rand.NewPCG(*firstSeed, 0))
	verbs, refused := strings.Fields("flock flock posix posix ofd ofd test reopen"), 0
	for i := range *lockCalls {
		who, call := r.IntN(3), fmt.Sprintf("%s %d %c %d %d", verbs[r.IntN(len(verbs))], r.IntN(2), "rwu"[r.IntN(3)], r.IntN(20), r.IntN(4))
		want, got := plain[who].call(call), ours[who].call(call)
		for begin := time.Now(); got != want && who == 2 && time.Since(begin) < 5*time.Second; { // it learns of a close a moment later
			got = ours[who].call(call)
		}
		if got != want {
			t.Fatalf("call %d, %q of process %d: got %s, want %s", i, call, who, got, want)
		}
		if got == unix.EAGAIN.Error() {
			refused++
		}
	}
	if refused == 0 {
		t.Error("no lock was ever refused")
	}
}

func TestWaitingForLocks(t *testing.T) {
	for _, kind := range []string{"flock", "posix", "ofd"} {
		t.Run(kind, func(t *testing.T) {
			b, all := newBench(t), newPeers(t)
			node, kill := all.on(b)
			child, outside := all.childOf(node), all.in(b.dir)
			want := func(got string, err error) {
				t.Helper()
				if got != fmt.Sprint(err) {
					t.Fatalf("got %s, want %v", got, err)
				}
			}
			want(outside.call(kind+" 0 w"), nil)
			node.send(kind + "-wait 0 w")
			want(outside.call(kind+" 0 u"), nil)
			want(node.answer(), nil)
			outside.send(kind + "-wait 0 w")
			want(node.call("reopen 0"), nil)
			want(outside.answer(), nil)

			// A node can be killed while it waits, and has no locks afterwards.
			want(outside.call(kind+" 0 r"), nil)
			want(child.call(kind+" 0 r"), nil)
			want(outside.call(kind+" 0 w"), unix.EAGAIN)
			node.send(kind + "-wait 0 w")
			child.call("test 0 r")
			kill()
			want(outside.call(kind+" 0 w"), nil)
		})
	}
}

func TestPOSIXLocksKnowTheirProcesses(t *testing.T) {
	b, all := newBench(t), newPeers(t)
	node, _ := all.on(b)
	child, outside := all.childOf(node), all.in(b.dir)
	for i, p := range []*peer{node, child, outside} {
		p.call(fmt.Sprint("posix 0 w ", i, " 1"))
	}
	for start, holder := range map[int]*peer{1: child, 2: outside} {
		if got, want := node.call(fmt.Sprint("holder 0 r ", start, " 1")), fmt.Sprint(holder.pid, " ", start, " 1 <nil>"); got != want {
			t.Errorf("F_GETLK: got %s, want %s", got, want)
		}
	}
	node.send("posix-wait 0 w 1 1")
	child.send("posix-wait 0 w 0 1")
	answers := make(chan string, 2)
	for _, p := range []*peer{node, child} {
		go func() {
			answer := p.answer()
			p.call("reopen 0")
			answers <- answer
		}()
	}
	if got := <-answers + <-answers; !strings.Contains(got, unix.EDEADLK.Error()) || !strings.Contains(got, "<nil>") {
		t.Errorf("two processes that wait for each other got %s", got)
	}
}
