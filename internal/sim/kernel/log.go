//go:build linux && (amd64 || arm64)

package kernel

import (
	"path"
	"sort"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
)

// A log has the times of the writes to the standard output of processes.
type log struct {
	kernel *Kernel
	inode  *memfs.Inode
	writes []logWrite // by offset
}

type logWrite struct {
	offset int64
	at     time.Duration
}

func (k *Kernel) timeLog(path string, n *memfs.Inode) {
	if l := k.logs[path]; l == nil || l.inode != n {
		k.logs[path] = &log{kernel: k, inode: n}
		n.Watch(k.logs[path])
	}
}

// noteNodeLog records the directory of the file that a node's process has as its standard output.
func (p *Process) noteNodeLog(name string) {
	if dir, errno := p.view.Lookup(p.dir, path.Dir(name), true); errno == 0 {
		p.kernel.logDirs[dir] = true
	}
}

// Notify implements memfs.Watcher. It is called before the file grows.
func (l *log) Notify(mask, _ uint32, _ string) {
	if k := l.kernel; mask&^syscall.IN_EXCL_UNLINK == syscall.IN_MODIFY {
		size, _ := l.inode.Usage()
		k.lastLogged = max(k.Queue.Now(), k.lastLogged+1)
		l.writes = append(l.before(size), logWrite{size, k.lastLogged}) // it may have been truncated
	}
}

func (l *log) before(offset int64) []logWrite {
	return l.writes[:sort.Search(len(l.writes), func(i int) bool { return l.writes[i].offset >= offset })]
}

// LoggedAt returns when the byte before an offset was written to the Stdout of a Command, on the true clock. No two writes have the
// same time, so this orders all logs. It reports false for any other file.
func (k *Kernel) LoggedAt(path string, offset int64) (time.Time, bool) {
	if l := k.logs[path]; l != nil {
		if writes := l.before(offset); len(writes) > 0 {
			return k.Queue.Epoch.Add(writes[len(writes)-1].at), true
		}
	}
	return time.Time{}, false
}
