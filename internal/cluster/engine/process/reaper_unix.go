//go:build unix

package process

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/inspect"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A reaper is a child that outlives this process by a moment, to remove what it
// could not: files, and processes that the kernel has not killed. The idea is that of
// testcontainers' ryuk, without its container and its port.
type reaper struct {
	cmd  *exec.Cmd
	pipe *os.File
}

// A task is what a reaper is told. It has it from its first moment, in its
// environment: the test process may end in the next.
type task struct {
	PID   int // of the test process
	PIDFD int // descriptor of the test process that the reaper has; 0 if there is none
	Run   string
	Dir   string
	Entry string // file to remove last; "" if there is none
}

// Descriptors of a reaper.
const (
	fdEnd         = 3 + iota // ends when the test process does
	fdTestProcess            // may be missing
	fdBinary                 // for the shell
)

// reaperNice gives the reaper less than half of the time that others get, while
// nodes start. It cannot have more later, when a machine may be overloaded and it
// is to clean up in a moment.
const reaperNice = 4

// ownName is read early: the reaper starts in the background, while a test may change os.Args.
var ownName = os.Args[0]

func startReaper(r *run) (*reaper, error) {
	failed := func(err error) error {
		return &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseExec, Op: "start the reaper of this run", Err: err}}
	}
	path, key, err := host.Binary()
	if err != nil {
		return nil, failed(err)
	}
	t := task{PID: os.Getpid(), Run: r.id, Dir: r.dir}
	self := openSelf()
	defer self.Close()
	if self != nil {
		t.PIDFD = fdTestProcess
	}
	<-r.entered
	if r.entry != nil {
		t.Entry = r.entry.Path()
	}
	told, err := json.Marshal(t)
	if err != nil {
		return nil, failed(err)
	}
	read, write, err := os.Pipe()
	if err != nil {
		return nil, failed(err)
	}
	defer read.Close()
	title := "(dist: removes what run " + r.id + " leaves)"
	cmd := &exec.Cmd{
		Path: path,
		Args: []string{ownName, title},
		// Not in the package's directory, which somebody may want to remove.
		Dir:        "/",
		Env:        append(withoutCoverage(os.Environ()), envReaper+"="+protocol+" "+key+"\n"+string(told)),
		ExtraFiles: []*os.File{read, self},
		// A ^C at the terminal is for the test process; this one must see it end.
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}
	if binary := shellWaits(path); binary != nil {
		defer binary.Close()
		cmd.Path, cmd.Args = shell, []string{"sh", "-c", waiting, title}
		cmd.ExtraFiles = append(cmd.ExtraFiles, binary)
	}
	if err := forkexec.Start(cmd); err != nil {
		write.Close()
		return nil, failed(err)
	}
	// It must be there, but need not be up before the nodes have done their work.
	unix.Setpriority(unix.PRIO_PROCESS, cmd.Process.Pid, reaperNice)
	return &reaper{cmd: cmd, pipe: write}, nil
}

// waiting is what the shell does: when fdEnd ends, this test binary takes its
// place. It is held open as fdBinary, since the go command removes it as soon as
// the test process has ended.
var waiting = fmt.Sprintf(`read -r _ <&%d; exec /proc/self/fd/%d "$0"`, fdEnd, fdBinary)

// shellWaits opens this binary for a shell that waits for the end of the test
// process. It starts in a tenth of the time of a test binary and is a fraction of its
// size, and most runs never need what comes after it. The file is nil where the test
// binary itself has to wait.
func shellWaits(binary string) *os.File {
	if shell == "" || unix.Access(shell, unix.X_OK) != nil || unix.Access("/proc/self/fd", unix.X_OK) != nil {
		return nil
	}
	f, _ := os.Open(binary)
	return f
}

func withoutCoverage(env []string) []string {
	kept := make([]string, 0, len(env)+1)
	for _, v := range env {
		if !strings.HasPrefix(v, "GOCOVERDIR=") {
			kept = append(kept, v)
		}
	}
	return kept
}

// dismiss ends the reaper: there is nothing left to remove.
func (r *reaper) dismiss() {
	r.cmd.Process.Kill()
	r.pipe.Close()
	r.cmd.Wait()
}

// reap is the reaper's whole life. It does not return.
func reap(told string) {
	var st unix.Stat_t
	if err := unix.Fstat(fdEnd, &st); err != nil || st.Mode&unix.S_IFMT != unix.S_IFIFO {
		fmt.Fprintln(os.Stderr, "dist: this process was started as a reaper, but without its pipe")
		os.Exit(exitLost)
	}
	var t task
	if err := json.Unmarshal([]byte(told), &t); err != nil {
		fmt.Fprintf(os.Stderr, "dist: this process was started as a reaper, but its task cannot be decoded: %v\n", err)
		os.Exit(exitLost)
	}
	watchGroups(fdEnd, t.Dir)
	io.Copy(io.Discard, os.NewFile(fdEnd, "end")) // until the test process ends
	// It gives up its descriptors one after the other, and others hold its locks. That
	// it is not our parent any more says less: that all of its threads are on their way.
	if t.PIDFD == 0 || awaitPIDFD(t.PIDFD) != nil {
		for pause := time.Millisecond; os.Getppid() == t.PID; pause = min(2*pause, 50*time.Millisecond) {
			time.Sleep(pause)
		}
	}
	cleanUp(t.Run, t.Dir)
	if t.Entry != "" {
		os.Remove(t.Entry)
	}
	inspect.Tidy()
	os.Exit(0)
}
