//go:build unix

package distkit

import (
	"cmp"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sys/proctree"
)

// inOwnGroup gives the go command a process group, and passes each signal on to that group, which includes the test binary.
// So a SIGINT to distkit alone, which is how CI services cancel a job, acts as Ctrl-C does. The tests cannot read the terminal.
func inOwnGroup(cmd *exec.Cmd, signals chan<- os.Signal) (forward func(os.Signal)) {
	cmd.Stdin = nil
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, new(syscall.SysProcAttr))
	cmd.SysProcAttr.Setpgid = true
	signal.Notify(signals, syscall.SIGTSTP, syscall.SIGCONT)
	var interrupted time.Time
	return func(sig os.Signal) {
		if sig == os.Interrupt {
			if time.Since(interrupted) < proctree.EchoTime {
				return
			}
			interrupted = time.Now()
		}
		syscall.Kill(-cmd.Process.Pid, sig.(syscall.Signal))
		if sig == syscall.SIGTSTP {
			suspend()
		}
	}
}
