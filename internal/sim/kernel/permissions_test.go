//go:build linux && (amd64 || arm64)

package kernel

import (
	"os"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

const nobody = 65534

// withoutRoot calls f on a thread to which the permissions of files apply.
func withoutRoot(t *testing.T, f func()) {
	if os.Getuid() == 0 {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		unix.Setfsuid(nobody)
		defer unix.Setfsuid(0)
		if current, _ := unix.SetfsuidRetUid(-1); current != nobody {
			t.Skip("root cannot become another user here")
		}
	}
	f()
}

func TestPermissionsAgainstLinux(t *testing.T) {
	verbs := strings.Fields("open open open mkdir mkdir unlink rmdir rename rename link symlink readlink chmod chmod chmod stat access write")
	eachSeed(t, 30, func(t *testing.T, seed uint64) {
		run := func(s system, dir string) string {
			p := newFileProgram(s, dir, seed)
			defer p.close()
			p.paths = append(p.paths, "d", "d/b", "d/d/a", "d/.")
			p.flags = p.flags[:len(p.flags)-2] // real syncs are slow
			p.permissions = []int{0, 0o100, 0o200, 0o300, 0o400, 0o500, 0o600, 0o700, 0o700, 0o077}
			var log strings.Builder
			withoutRoot(t, func() {
				for range 300 {
					log.WriteString(p.step(oneOf(p.random, verbs...)))
				}
			})
			return log.String()
		}
		dir := t.TempDir()
		expect(t, "Chmod", os.Chmod(dir, 0o777), nil)
		defer allowRemoval(dir)
		k := newKernel(seed)
		k.uid = nobody
		sameLines(t, run(start(k.NewHost("a", false)).system, dataDir), run(linux, dir))
	})
}

func allowRemoval(dir string) {
	os.Chmod(dir, 0o700)
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() {
			allowRemoval(dir + "/" + e.Name())
		}
	}
}

func TestPermissionsApplyToAllButRoot(t *testing.T) {
	for uid, want := range map[int]result{0: 0, nobody: failure(unix.EACCES)} {
		p := newPair()
		p.uid = uid
		listener, addr := p.a.bound(unix.AF_UNIX, unix.SOCK_STREAM, "socket")
		p.a.must(unix.SYS_LISTEN, listener, 1)
		p.a.must(unix.SYS_FCHMODAT, unix.AT_FDCWD, "socket", 0o500)
		p.a.must(unix.SYS_MKDIRAT, unix.AT_FDCWD, "dir", 0)
		p.a.must(unix.SYS_MKNODAT, unix.AT_FDCWD, "file", 0o400)
		expect(t, "connect", p.a.call(unix.SYS_CONNECT, p.a.socket(unix.AF_UNIX, unix.SOCK_STREAM), addr), want)
		expect(t, "truncate", p.a.call(unix.SYS_TRUNCATE, "file", 0), want)
		expect(t, "inotify", min(p.a.call(unix.SYS_INOTIFY_ADD_WATCH, p.a.must(unix.SYS_INOTIFY_INIT1, 0), "dir", unix.IN_CREATE), 0), want)
		expect(t, "chdir", p.a.call(unix.SYS_CHDIR, "dir"), want)
		expect(t, "chown fails", p.a.call(unix.SYS_FCHOWN, listener, 1, -1) == failure(unix.EPERM), uid != 0)
	}
}

func TestFilesOfOtherUsersAreReported(t *testing.T) {
	p := newPair()
	var denied string
	p.Denied = func(_, what string) { denied += what }
	if p.uid == 0 { // for which Linux withholds nothing
		p.uid = nobody
		p.FS.Root.Withheld = unix.W_OK
	}
	expect(t, "mkdir", p.a.call(unix.SYS_MKDIRAT, unix.AT_FDCWD, "/new directory", 0o700), 0)
	expect(t, "denied", denied, "the permissions of /, which belongs to another user")
}
