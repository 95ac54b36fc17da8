package lineage

import (
	"runtime"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// refusePidfds makes pidfd_open fail with EPERM on the test's thread, which ends with the test.
func refusePidfds(t *testing.T) {
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_PIDFD_OPEN, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	prog := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&prog))); errno != 0 {
		t.Skipf("no seccomp: %v", errno)
	}
	if _, err := unix.PidfdOpen(unix.Getpid(), 0); err != unix.EPERM {
		t.Fatalf("pidfd_open: %v, want EPERM", err)
	}
}

func TestTree(t *testing.T) {
	for _, e := range escapes {
		for _, mode := range []string{"young", "old", "no pidfd"} {
			t.Run(e.sign+"/"+mode, func(t *testing.T) {
				began := time.Now()
				id, first, pid := start(t, e.script, e.marked)
				_, _, stranger := start(t, e.script, e.marked)
				switch mode {
				case "old":
					began = began.Add(-time.Hour)
				case "no pidfd":
					refusePidfds(t)
				}
				child, _ := Find(pid)
				tree := NewTree(first, id, began)
				for paused, err := false, error(nil); !paused; {
					if paused, err = tree.Pause(); err != nil {
						t.Fatal(err)
					}
				}
				if s := child.states(); s != "T" {
					t.Errorf("state after Pause: %q", s)
				}
				if err := tree.Resume(); err != nil || child.states() == "T" {
					t.Errorf("state after Resume: %q, %v", child.states(), err)
				}
				tree.Kill()
				strays, err := tree.End(time.Minute)
				if err != nil || child.alive() || !Alive(stranger) || (len(strays) == 0) != (e.sign == "group") {
					t.Errorf("End = %v, %v; child alive: %v, stranger alive: %v", strays, err, child.alive(), Alive(stranger))
				}
			})
		}
	}
}

func TestSignalSparesReusedID(t *testing.T) {
	_, _, pid := start(t, escapes[0].script, false)
	p, _ := Find(pid)
	earlier := Process{pid, p.start - time.Second}
	if err := earlier.Signal(unix.SIGKILL); err != nil || p.Await(time.Now().Add(20*time.Millisecond)) {
		t.Errorf("a signal for an earlier process has reached this one (%v)", err)
	}
}
