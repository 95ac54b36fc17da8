package fusefs

import (
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/fusermount"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
)

// A router does the job of a mount namespace for a disk that fusermount3 has mounted: it is a file
// system with one symbolic link, which leads only the node's processes to the disk. See package
// fusermount.
type router struct {
	fuse.RawFileSystem
	layout fusermount.Layout
	pid    int // the PID of the node's main process
	node   *lineage.Census
}

// linkID is the link's node id.
const linkID = fuse.FUSE_ROOT_ID + 1

// startRouter serves a descriptor of /dev/fuse, which it takes ownership of, until it is unmounted.
func startRouter(fd int, dir string, pid int) (*router, error) {
	r := &router{fuse.NewDefaultRawFileSystem(), fusermount.Layout{Plain: dir}, pid, lineage.Of(pid)}
	s, err := fuse.NewServer(r, "/dev/fd/"+strconv.Itoa(fd), &fuse.MountOptions{DisableReadDirPlus: true, Name: "dist"})
	if err != nil {
		unix.Close(fd)
		return nil, err
	}
	go s.Serve()
	return r, nil
}

// view returns the directory that a thread sees as the node's.
func (r *router) view(tid int) string {
	if tid == 0 { // it is outside our PID namespace
		return r.layout.Plain
	}
	if group, _ := unix.Getpgid(tid); group == r.pid {
		return r.layout.Disk()
	}
	// A verifier has the node's environment, so the census would mistake it for the node.
	for pid := tid; pid > 1 && pid != os.Getppid(); {
		if state, ok := host.Variable(pid, fusermount.EnvState); ok && filepath.Base(state) == filepath.Base(r.layout.Plain) {
			return state
		}
		p, _ := host.Stat(pid)
		pid = p.PPID
	}
	if _, ok := r.node.Fresh().Owner(tid); ok {
		return r.layout.Disk()
	}
	return r.layout.Plain
}

// Readlink is called each time the link is followed. The target is absolute because ".." leads nowhere once the
// router has been detached.
func (r *router) Readlink(_ <-chan struct{}, h *fuse.InHeader) ([]byte, fuse.Status) {
	dir := r.view(int(h.Pid))
	if dir == r.layout.Disk() {
		dir = r.layout.MountPoint()
	}
	return []byte(filepath.Dir(dir)), fuse.OK
}

func (r *router) Lookup(_ <-chan struct{}, _ *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	if name != fusermount.Link {
		return fuse.ENOENT
	}
	out.NodeId, out.Attr = linkID, routerAttr(linkID)
	out.SetEntryTimeout(time.Hour)
	out.SetAttrTimeout(time.Hour)
	return fuse.OK
}

func (r *router) GetAttr(_ <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	out.Attr = routerAttr(in.NodeId)
	out.SetTimeout(time.Hour)
	return fuse.OK
}

// ReadDir lists nothing, so that tools that walk the temporary directory stop here.
func (r *router) ReadDir(<-chan struct{}, *fuse.ReadIn, *fuse.DirEntryList) fuse.Status {
	return fuse.OK
}

func routerAttr(id uint64) fuse.Attr {
	a := fuse.Attr{Ino: id, Mode: unix.S_IFDIR | 0o500, Nlink: 1, Owner: *fuse.CurrentOwner()}
	if id == linkID {
		a.Mode = unix.S_IFLNK | 0o777
	}
	return a
}

// A guard keeps all but the node's processes out of a disk that the whole machine can see. Their
// operations would count as the node's, and a trigger would kill them.
type guard struct {
	fuse.RawFileSystem
	router *router
}

// GetAttr precedes every access by path: the kernel checks the root's permissions, which it may not cache.
func (g guard) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	if in.NodeId == fuse.FUSE_ROOT_ID && g.router.view(int(in.Pid)) != g.router.layout.Disk() {
		return fuse.EACCES
	}
	return g.RawFileSystem.GetAttr(cancel, in, out)
}
