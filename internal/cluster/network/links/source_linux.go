package links

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
	"github.com/distkit/dist/internal/sys/procfs"
	"github.com/distkit/dist/internal/sys/sockets"
)

// A finder finds the processes behind connections.
type finder struct {
	diag     *sockets.Diag
	commands atomic.Bool // are told from other foreign processes

	looking sync.Mutex // one look after the other
	asking  sync.Mutex
	next    *look // that has not begun; nil if nobody waits for one

	noting sync.Mutex
	traced map[uint32]int // by inode: the nodes that were seen to connect a socket, which saves a look
}

// maxTraced bounds finder.traced. A socket that is dropped from it is found by a look.
const maxTraced = 1024

// note records that a node is connecting a socket.
func (f *finder) note(inode uint32, node int) {
	f.noting.Lock()
	defer f.noting.Unlock()
	if f.traced == nil || len(f.traced) >= maxTraced {
		f.traced = make(map[uint32]int)
	}
	f.traced[inode] = node
}

func (f *finder) noted(inode uint32) (node int, ok bool) {
	f.noting.Lock()
	defer f.noting.Unlock()
	node, ok = f.traced[inode]
	return node, ok
}

func newFinder() (*finder, error) {
	diag, err := sockets.Open()
	if err != nil {
		return nil, err
	}
	return &finder{diag: diag}, nil
}

func (f *finder) close() { f.diag.Close() }

// find returns which of some processes, or of their descendants, has
// the client's end of a connection, or the socket from which a datagram came to
// server: an index into pids, or one of the others.
func (f *finder) find(p protocol, client, server netip.AddrPort, pids func() []int) int {
	return f.findIn(func() *look { return f.look(pids) }, p, client, server)
}

// findIn is find with the answers of a look that is made after it is known which
// socket is asked for, or that has begun after the connection was there.
func (f *finder) findIn(looked func() *look, p protocol, client, server netip.AddrPort) int {
	inode, err := f.inode(p, client, server)
	if err != nil || inode == 0 {
		return unknown
	}
	if i, ok := f.noted(inode); ok {
		return i
	}
	l := looked()
	if i, ok := l.direct(inode); ok {
		return i
	}
	// Most such sockets have just been closed, and no pass over /proc would find them.
	if f.socket(p, client, server) != inode {
		return unknown
	}
	i := l.owner(inode)
	if (i == foreign || i == command) && f.socket(p, client, server) != inode {
		return unknown // closed during the pass
	}
	return i
}

// bound reports whether somebody has a socket at an address, to which others can
// send.
func (f *finder) bound(p protocol, addr netip.AddrPort) bool {
	inode, err := f.inode(p, addr, netip.AddrPortFrom(netip.IPv4Unspecified(), 0))
	return err == nil && inode != 0
}

// A look is what the processes had open at one time. To look at all of a process's
// descriptors takes as long as to look for one of them that is not there.
type look struct {
	once sync.Once
	self bool // this process is one of the nodes

	// Each of these costs more than the one before, so it waits until a socket turns up that is
	// not known otherwise. Finding descendants takes a pass over all of /proc.
	own                 func(inode uint32) (bool, error)
	firsts, descendants func() *survey
}

// A survey is what some of the nodes' processes had open.
type survey struct {
	nodes map[uint32]int // by the inode of a socket: who has it, an index into pids
	blind bool           // there was no descriptor to look with

	// managed has the sockets of all else that dist has started: probes, Node.Exec, the nodes of
	// other clusters. It is nil unless the finder tells commands from those.
	managed map[uint32]bool
}

// look looks at the nodes of now. Those who ask while somebody looks share the next
// look: in a crowd of connections there are few.
func (f *finder) look(pids func() []int) *look {
	f.asking.Lock()
	if f.next == nil {
		f.next = new(look)
	}
	l := f.next
	f.asking.Unlock()
	l.once.Do(func() {
		f.looking.Lock()
		defer f.looking.Unlock()
		f.asking.Lock()
		f.next = nil
		f.asking.Unlock()
		firsts := pids()
		l.self = slices.Contains(firsts, os.Getpid())
		var own sockets.Own
		l.own = func(inode uint32) (bool, error) {
			f.looking.Lock()
			defer f.looking.Unlock()
			return own.Has(inode)
		}
		l.firsts = sync.OnceValue(func() *survey {
			f.looking.Lock()
			defer f.looking.Unlock()
			return lookAt(firsts)
		})
		l.descendants = sync.OnceValue(func() *survey {
			f.looking.Lock()
			defer f.looking.Unlock()
			return lookBelow(firsts, f.commands.Load())
		})
	})
	return l
}

// lookAt looks at the nodes' first processes.
func lookAt(pids []int) *survey {
	s := &survey{nodes: make(map[uint32]int)}
	for i, pid := range pids {
		if pid > 0 {
			s.sockets(pid, func(inode uint32) { s.nodes[inode] = i })
		}
	}
	return s
}

// lookBelow looks at the descendants of the nodes' first processes.
func lookBelow(firsts []int, commands bool) *survey {
	all, err := host.PIDs()
	s := &survey{nodes: make(map[uint32]int), blind: outOfFiles(err)}
	if i := slices.Index(firsts, os.Getpid()); i >= 0 { // all other nodes would be a part of this one
		firsts = slices.Clone(firsts)
		firsts[i] = 0
	}
	if commands {
		s.managed = make(map[uint32]bool)
	}
	census := lineage.Of(firsts...)
	for _, pid := range all {
		if i, ok := census.Owner(pid); ok && pid != firsts[i] {
			s.sockets(pid, func(inode uint32) { s.nodes[inode] = i })
		} else if !ok && commands && lineage.Managed(pid) {
			s.sockets(pid, func(inode uint32) { s.managed[inode] = true })
		}
	}
	return s
}

// direct is owner for the nodes' first processes and this one, which takes no pass over /proc.
func (l *look) direct(inode uint32) (owner int, ok bool) {
	own, err := l.own(inode)
	if own && !l.self {
		return outside, true
	}
	if i, ok := l.firsts().nodes[inode]; ok {
		return i, true
	}
	return unknown, outOfFiles(err)
}

// owner returns who has a socket open; unknown where that could not be seen.
func (l *look) owner(inode uint32) int {
	if i, ok := l.direct(inode); ok {
		return i
	}
	below := l.descendants()
	if i, ok := below.nodes[inode]; ok {
		return i
	}
	if l.firsts().blind || below.blind {
		return unknown
	}
	if below.managed != nil && !below.managed[inode] {
		return command
	}
	return foreign
}

// dialler returns who has a socket open: this process, before all others, since
// it dials nodes itself.
func (l *look) dialler(inode uint32) int {
	if own, _ := l.own(inode); own {
		return outside
	}
	return l.owner(inode)
}

// sockets tells of the sockets that a process has open, by the 32 bits of their inodes that
// netlink has, too.
func (s *survey) sockets(pid int, tell func(inode uint32)) {
	open, err := host.OpenSockets(pid)
	if len(open) == 0 {
		procfs.AsOwner(pid, func() { open, err = host.OpenSockets(pid) })
	}
	s.blind = s.blind || outOfFiles(err)
	for _, inode := range open {
		tell(uint32(inode))
	}
}

// canLook tries what a look does with every process. It takes one descriptor more
// than are open then.
func canLook() error {
	_, err := host.OpenSockets(os.Getpid())
	return err
}

// socket returns what tells the socket at the client's end from later ones at the same address;
// 0 if nobody has it open any more, or nobody can say.
func (f *finder) socket(p protocol, client, server netip.AddrPort) uint32 {
	inode, err := f.inode(p, client, server)
	if err != nil {
		return 0
	}
	return inode
}

// inode returns the inode of the socket at the client's end of a connection to
// server; 0 if nobody has it open any more.
func (f *finder) inode(p protocol, client, server netip.AddrPort) (uint32, error) {
	s, err := f.diag.Lookup(uint8(p), client, server)
	if s.State == sockets.Listen {
		return 0, nil // another socket, on the client's port
	}
	return s.Inode, err
}

// backlog returns how many connections wait to be accepted.
func backlog(l *net.TCPListener) (waiting int) {
	if raw, err := l.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) {
			if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
				waiting = int(info.Unacked) // which means this for a listener
			}
		})
	}
	return waiting
}

// hasLeft reports whether the other end of a connection has closed it, or its
// half of it.
func hasLeft(c interface {
	Control(func(fd uintptr)) error
}) bool {
	const established = 1
	left := true
	err := c.Control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		left = err == nil && info.State != established
	})
	return err != nil || left
}
