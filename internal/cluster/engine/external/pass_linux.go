package external

import (
	"net"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/passfd"
)

// fdPass is the descriptor over which an engine passes streams.
const fdPass = 3

// A passed is the message that comes with a descriptor. It has the number of the stream.
type passed struct {
	Stream uint64 `json:"stream"`
}

// passable makes a stream whose other end can be passed.
func passable() (stream net.Conn, other *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	ours, theirs := os.NewFile(uintptr(fds[0]), "stream"), os.NewFile(uintptr(fds[1]), "stream")
	defer ours.Close() // FileConn duplicates the descriptor
	if stream, err = net.FileConn(ours); err != nil {
		theirs.Close()
		return nil, nil, err
	}
	return stream, theirs, nil
}

// pass passes a stream to the test side, and closes it here.
func (s *server) pass(number uint64, f *os.File) error {
	defer f.Close()
	s.passing.Lock()
	defer s.passing.Unlock()
	return passfd.Send(fdPass, passed{number}, int(f.Fd()))
}

// takePassed receives the streams that the engine passes, until the engine is gone.
func (c *connection) takePassed(from *os.File) {
	defer from.Close()
	for {
		var p passed
		fds, err := passfd.Receive(int(from.Fd()), &p)
		if err != nil || len(fds) != 1 {
			return
		}
		f := os.NewFile(uintptr(fds[0]), "stream")
		stream, err := net.FileConn(f)
		f.Close()
		if err == nil {
			c.stream(p.Stream) <- stream
		}
	}
}

// binary returns a path by which an engine's program can open this binary.
func binary() (string, error) {
	path, _, err := host.Binary()
	if rest, own := strings.CutPrefix(path, "/proc/self/"); own {
		path = "/proc/" + strconv.Itoa(os.Getpid()) + "/" + rest
	}
	return path, err
}
