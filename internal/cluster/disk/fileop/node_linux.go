package fileop

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/nettrace"
)

// Send gives a command to the server of the disk that this process has mounted at dir.
func (c Command) Send(dir string) error {
	reply := make([]byte, 1024)
	for {
		n, err := unix.Getxattr(dir, string(c), reply)
		switch {
		case err == unix.EINTR:
			continue
		case err != nil:
			return &os.PathError{Op: "ask the disk for " + string(c) + " of", Path: dir, Err: err}
		case n > 0:
			return errors.New(string(reply[:n]))
		}
		return nil
	}
}

// Flush adds this process's stores to mapped files below dir to the record, without making them durable.
//
// It uses msync, which the server is told to ignore. Closing a file would write its pages back, too, but would release the
// process's POSIX locks. syncfs reaches the mappings of other processes, but most kernels do not wait for FUSE there.
func Flush(dir string) error {
	runtime.LockOSThread() // the server identifies the flush by its thread
	defer runtime.UnlockOSThread()
	if err := BeginFlush.Send(dir); err != nil {
		return err
	}
	return errors.Join(writeBack(dir), EndFlush.Send(dir))
}

func writeBack(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	var st unix.Stat_t
	if err := unix.Fstat(int(d.Fd()), &st); err != nil {
		return &os.PathError{Op: "stat", Path: dir, Err: err}
	}
	nettrace.Syncfs(int(d.Fd()))
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return err
	}
	device := fmt.Sprintf("%02x:%02x", unix.Major(uint64(st.Dev)), unix.Minor(uint64(st.Dev)))
	for line := range bytes.Lines(maps) {
		// 7f0c6a400000-7f0c6a401000 rw-s 00000000 00:2f 12 /path
		f := bytes.Fields(line)
		if len(f) < 4 || string(f[3]) != device || !bytes.HasSuffix(f[1], []byte("s")) {
			continue
		}
		var from, to uintptr
		if _, err := fmt.Sscanf(string(f[0]), "%x-%x", &from, &to); err != nil {
			return fmt.Errorf("parse /proc/self/maps: %w", err)
		}
		// ENOMEM: another goroutine has just unmapped the region, which writes it back.
		if _, _, errno := unix.Syscall(unix.SYS_MSYNC, from, to-from, unix.MS_SYNC); errno != 0 && errno != unix.ENOMEM {
			return os.NewSyscallError("msync", errno)
		}
	}
	return nil
}
