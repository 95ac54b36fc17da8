package nodefiles

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"
)

// examples/standby tests the removal with a real server.
func TestOnlyOwnSegmentsAreRemoved(t *testing.T) {
	key := 1 + int(rand.Int32N(1<<30))
	id, err := unix.SysvShmGet(key, 56, unix.IPC_CREAT|unix.IPC_EXCL|0o600)
	if err != nil {
		t.Skipf("no System V shared memory: %v", err)
	}
	defer unix.SysvShmCtl(id, unix.IPC_RMID, nil)
	run := filepath.Join(t.TempDir(), RunPrefix+NewRunID())
	survives := func(pid, key int, dataDir string) bool {
		text := fmt.Sprintf("%d\n%s\n1\n5432\n\n127.0.0.1\n%9d %9d\nready\n", pid, dataDir, key, id)
		if err := Write(filepath.Join(run, "data", "postmaster.pid"), []byte(text), 0o600, -1, -1); err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			if err := RemoveAll(run); err != nil {
				t.Error(err)
			}
		})
		_, err := unix.SysvShmCtl(id, unix.IPC_STAT, new(unix.SysvShmDesc))
		return err == nil
	}
	pid := os.Getpid()
	attached, err := unix.SysvShmAttach(id, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	survives(pid, key, run) // a removal would show only after the detach
	unix.SysvShmDetach(attached)
	if !survives(pid+1, key, run) || !survives(pid, key+1, run) || !survives(pid, key, "/tmp/"+RunPrefix+NewRunID()) {
		t.Fatal("a segment was removed that was in use, or had another creator, key or run")
	}
	if survives(pid, key, run) {
		t.Error("the run's own segment is left")
	}
}
