package server

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// launch starts cmd, where Ctrl-C does not reach it, and sets socket and output.
func (s *process) launch() error {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	unix.SetNonblock(ends[0], true) // so that no thread waits for it
	s.socket = os.NewFile(uintptr(ends[0]), "jobs")
	stdin := os.NewFile(uintptr(ends[1]), "jobs")
	defer stdin.Close()
	var stderr *os.File // from which the trial reads back the race detector's reports
	if s.output, err = MemoryFile("stdout"); err == nil {
		stderr, err = MemoryFile("stderr")
	}
	if err == nil {
		defer stderr.Close()
		s.cmd.Stdin, s.cmd.Stdout, s.cmd.Stderr = stdin, s.output, stderr
		s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
		err = s.cmd.Start()
	}
	if err != nil {
		s.socket.Close()
		s.output.Close()
	}
	return err
}

// MemoryFile returns an empty file that has no name on any disk.
func MemoryFile(label string) (*os.File, error) {
	fd, err := unix.MemfdCreate(label, unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create a file in memory: %w", err)
	}
	return os.NewFile(uintptr(fd), label), nil
}
