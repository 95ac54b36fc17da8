//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

// A watchedTree has the directories a and b, and the files a/f and a/other. The file b/link is another name of a/f.
type watchedTree struct {
	system
	dir     string
	inotify result
	file    result // it has been opened as a/f
}

func newWatchedTree(t *testing.T, s system, dir string) watchedTree {
	w := watchedTree{system: s, dir: dir + "/", inotify: s.call(unix.SYS_INOTIFY_INIT1, unix.IN_NONBLOCK)}
	if w.inotify == failure(unix.EMFILE) {
		t.Skip("the user has no inotify instance left")
	}
	s.must(unix.SYS_MKDIRAT, unix.AT_FDCWD, w.dir+"a", 0o700)
	s.must(unix.SYS_MKDIRAT, unix.AT_FDCWD, w.dir+"b", 0o700)
	s.must(unix.SYS_CLOSE, s.open(w.dir+"a/other", unix.O_CREAT))
	w.file = s.open(w.dir+"a/f", unix.O_CREAT|unix.O_WRONLY)
	s.must(unix.SYS_LINKAT, unix.AT_FDCWD, w.dir+"a/f", unix.AT_FDCWD, w.dir+"b/link", 0)
	t.Cleanup(func() {
		s.must(unix.SYS_CLOSE, w.inotify)
		s.must(unix.SYS_CLOSE, w.file)
	})
	return w
}

func (w watchedTree) watch(name string, mask int) result {
	return w.call(unix.SYS_INOTIFY_ADD_WATCH, w.inotify, w.dir+name, mask)
}

func (w watchedTree) remove(name string) { w.must(unix.SYS_UNLINKAT, unix.AT_FDCWD, w.dir+name, 0) }

func (w watchedTree) rename(from, to string, flags int) {
	w.must(unix.SYS_RENAMEAT2, unix.AT_FDCWD, w.dir+from, unix.AT_FDCWD, w.dir+to, flags)
}

// events lists what can be read now. It numbers the cookies in the order of their first use.
func (w watchedTree) events() (log string) {
	cookies := []uint32{0}
	b := make([]byte, 4096)
	for b = b[:max(0, w.call(unix.SYS_READ, w.inotify, b))]; len(b) > 0; {
		field := func(i int) uint32 { return binary.LittleEndian.Uint32(b[4*i:]) }
		if !slices.Contains(cookies, field(2)) {
			cookies = append(cookies, field(2))
		}
		end := unix.SizeofInotifyEvent + field(3)
		name := bytes.TrimRight(b[unix.SizeofInotifyEvent:end], "\x00")
		log += fmt.Sprintf("watch %d, mask %#x, cookie %d, name %q\n", field(0), field(1), slices.Index(cookies, field(2)), name)
		b = b[end:]
	}
	return log
}

func TestInotifyNamesAgainstLinux(t *testing.T) {
	const changes = unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVE | unix.IN_MODIFY | unix.IN_ATTRIB
	write := func(w watchedTree) { w.write(w.file, "x") }
	removeAndWrite := func(w watchedTree) {
		w.remove("a/f")
		write(w)
	}
	renameAndBack := func(w watchedTree) {
		w.rename("a/f", "b/g", 0)
		w.rename("b/g", "a/f", 0)
		w.rename("a/f", "b/g", 0)
	}
	for name, test := range map[string]struct {
		mask   int
		change func(watchedTree)
	}{
		"a new directory":            {changes, func(w watchedTree) { w.must(unix.SYS_MKDIRAT, unix.AT_FDCWD, w.dir+"a/d", 0o700) }},
		"a write by one name":        {changes, write},
		"a mode by one name":         {changes, func(w watchedTree) { w.must(unix.SYS_FCHMODAT, unix.AT_FDCWD, w.dir+"b/link", 0o400) }},
		"a mode by a descriptor":     {changes, func(w watchedTree) { w.must(unix.SYS_FCHMOD, w.file, 0o400) }},
		"a size by one name":         {changes, func(w watchedTree) { w.must(unix.SYS_TRUNCATE, w.dir+"b/link", 1) }},
		"a write after a removal":    {changes, removeAndWrite},
		"the same, with exclusion":   {changes | unix.IN_EXCL_UNLINK, removeAndWrite},
		"renames":                    {changes, renameAndBack},
		"halves of renames":          {unix.IN_MOVED_FROM, renameAndBack},
		"a write after a move":       {changes, func(w watchedTree) { w.rename("a/f", "b/g", 0); write(w) }},
		"a write after an exchange":  {changes, func(w watchedTree) { w.rename("a/other", "a/f", unix.RENAME_EXCHANGE); write(w) }},
		"a write after a takeover":   {changes, func(w watchedTree) { w.rename("a/other", "a/f", 0); w.rename("a/f", "b/g", 0); write(w) }},
		"a write without any name":   {changes, func(w watchedTree) { w.remove("b/link"); removeAndWrite(w) }},
		"a rename of the other name": {changes, func(w watchedTree) { w.rename("b/link", "b/g", 0); write(w) }},
	} {
		t.Run(name, func(t *testing.T) {
			run := func(s system, dir string) string {
				w := newWatchedTree(t, s, dir)
				w.watch("a", test.mask)
				if test.mask != unix.IN_MOVED_FROM { // the events of b would separate those of a
					w.watch("b", test.mask)
				}
				test.change(w)
				return w.events()
			}
			actual := run(linux, t.TempDir())
			expect(t, "Linux has events", actual != "", true)
			sameLines(t, run(start(newKernel(1).NewHost("the test", true)).system, dataDir), actual)
		})
	}
}

func TestInotifyOnlyDirAgainstLinux(t *testing.T) {
	run := func(s system, dir string) string {
		const mask = unix.IN_MODIFY | unix.IN_ONLYDIR
		w := newWatchedTree(t, s, dir)
		return fmt.Sprint(w.watch("a/f", mask), w.watch("missing", mask), w.watch("a", mask))
	}
	expect(t, "the watches", run(start(newKernel(1).NewHost("a", false)).system, dataDir), run(linux, t.TempDir()))
}

func TestOnlyTheTestSeesLogsLate(t *testing.T) {
	k := newKernel(1)
	test := newWatchedTree(t, start(k.NewHost("the test", true)).system, dataDir)
	log := test.dir + "a/log"
	p := must(k.NewHost("a", false).Start(Command{Dir: dataDir, Stdout: log, Stderr: log}, func(*Process, uint64) Body { return new(fakeBody) }))
	node := watchedTree{system: p.Call, dir: test.dir}
	node.inotify = node.must(unix.SYS_INOTIFY_INIT1, unix.IN_NONBLOCK)
	test.watch("a", unix.IN_MODIFY)
	node.watch("a", unix.IN_MODIFY)

	const event = `watch 1, mask 0x2, cookie 0, name "log"` + "\n"
	node.write(1, "ready")
	expect(t, "the node at once", node.events(), event)
	expect(t, "the test at once", test.events(), "")
	k.Queue.Sleep(notifyDelay)
	expect(t, "the test later", test.events(), event)
}
