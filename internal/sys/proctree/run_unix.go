//go:build unix

package proctree

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// Run runs a command that has no context of its own, in a new process group. If ctx ends first, Run signals the group, and returns once
// that is empty. It kills what is left after [Grace], or soon after another signal. What a command leaves behind that exits by itself
// stays, as under a shell.
func Run(ctx context.Context, cmd *exec.Cmd) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	w, err := startWatcher(watcherScript)
	if err != nil {
		return fmt.Errorf("start a shell to watch %s: %w", cmd.Path, err)
	}
	defer w.dismiss()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	w.watch(cmd.Process.Pid)
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		err = cmd.Wait()
	}()
	select {
	case <-exited:
	case <-ctx.Done():
		sig, _ := signalOf(ctx)
		group(cmd.Process.Pid).end(sig, exited)
	}
	return err
}

// A group is the ID of a process group. No other process can get that while the group has a member.
type group int

func (g group) signal(sig os.Signal) error { return syscall.Kill(-int(g), sig.(syscall.Signal)) }

// end signals the group, and waits until it is empty. leaderExited is closed when its first process has been reaped.
func (g group) end(first os.Signal, leaderExited <-chan struct{}) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, EndSignals()...)
	defer signal.Stop(signals)
	adoptOrphans()
	g.signal(first)
	g.signal(syscall.SIGCONT) // a test that has read the terminal is stopped

	began, deadline, poll := time.Now(), time.After(Grace), time.NewTicker(10*time.Millisecond)
	defer poll.Stop()
	for !g.isEmpty(leaderExited) {
		select {
		case <-poll.C:
		case sig := <-signals:
			if time.Since(began) > EchoTime {
				g.signal(sig)
				deadline, signals = time.After(lastGrace), nil
			}
		case <-deadline:
			g.signal(syscall.SIGKILL)
			<-leaderExited
			return
		}
	}
}

// isEmpty reaps the orphans of the group that have exited, and reports whether no member is left.
func (g group) isEmpty(leaderExited <-chan struct{}) bool {
	select {
	case <-leaderExited:
	default:
		return false
	}
	for pid := 1; pid > 0; {
		pid, _ = syscall.Wait4(-int(g), nil, syscall.WNOHANG, nil)
	}
	return g.signal(syscall.Signal(0)) != nil
}

// A watcher is a shell that cleans up if this process is killed. It has a group of its own, so that it survives.
type watcher struct {
	shell *exec.Cmd
	input *os.File
}

// watcherScript reads the ID of the group, and then waits for a line that dismisses it. If its input ends instead, it gives the group
// a few seconds to clean up.
const watcherScript = `read group && [ -n "$group" ] || exit
read line && exit
kill -s INT -- "-$group"
for turn in $(seq 50); do
	kill -s 0 -- "-$group" || exit
	sleep 0.1
done
kill -s KILL -- "-$group"`

func startWatcher(script string, args ...string) (*watcher, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer read.Close()
	shell := exec.Command("/bin/sh", append([]string{"-c", script, "sh"}, args...)...)
	shell.Stdin, shell.Env, shell.SysProcAttr = read, []string{"PATH=/usr/bin:/bin:" + os.Getenv("PATH")}, &syscall.SysProcAttr{Setpgid: true}
	if err := shell.Start(); err != nil {
		write.Close()
		return nil, err
	}
	return &watcher{shell, write}, nil
}

// watch tells the watcher its group. If somebody has killed the watcher, the command still runs.
func (w *watcher) watch(group int) { w.input.WriteString(strconv.Itoa(group) + "\n") }

func (w *watcher) dismiss() {
	w.input.WriteString("\n")
	w.input.Close()
	w.shell.Wait()
}

// removerScript waits for a line that dismisses it. If its input ends instead, it lets the other children end, and removes a directory.
// By then another process may have taken that name, so it looks for a file of its own.
const removerScript = `read line && exit
sleep 1
[ -e "$2" ] && mv -- "$1" "$1-$$" && rm -rf -- "$1-$$"`

// RemoveIfKilled has a directory removed if this process ends before it calls dismiss. It does nothing if it cannot start a shell.
func RemoveIfKilled(dir string) (dismiss func()) {
	token := filepath.Join(dir, fmt.Sprint("owner-", os.Getpid()))
	if os.WriteFile(token, nil, 0o600) == nil {
		if w, err := startWatcher(removerScript, dir, token); err == nil {
			return w.dismiss
		}
	}
	return func() {}
}
