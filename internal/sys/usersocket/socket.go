package usersocket

import (
	"context"
	"crypto/rand"
	"encoding/base32"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sys/lockfile"
)

const (
	// MaxPath is what the name of a socket may have, in bytes, everywhere: 104 on
	// macOS and the BSDs, 108 on Linux, less a zero.
	MaxPath = 103

	// MinSecret is how long a secret is, in bytes.
	MinSecret = 26

	suffix = ".sock"
	// of a directory for a socket alone; that of a test run, which is swept when
	// nobody holds it, is called otherwise
	dirPrefix = "dist-sock-"
)

// Random returns a text that nobody can guess: a secret.
func Random() string {
	var b [17]byte
	rand.Read(b[:])
	return strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(b[:]))
}

// A Listener is where other processes of this user reach this one, and the file
// that tells them so, which is locked as long as this process lives. The file is
// there before the socket is, and goes after it: who finds the file of a process
// that was killed, at whatever moment, finds all that there is to remove.
type Listener struct {
	*net.UnixListener
	file   *lockfile.File
	socket string
}

// Listen listens on a socket in dir, or where that is too long a name in a
// directory of its own. What tell returns for the socket's name is in the file, as
// JSON, where that name is in the field "socket"; the file's own ends in fileSuffix. All
// is this user's alone.
func Listen(dir, fileSuffix string, tell func(socket string) any) (*Listener, error) {
	id := Random()[:16]
	err := fmt.Errorf("no directory with a name short enough for a socket: neither %s nor %s", dir, os.TempDir())
	for _, socket := range places(dir, id) {
		data, marshalErr := json.Marshal(tell(socket))
		if marshalErr != nil {
			return nil, marshalErr
		}
		l := &Listener{socket: socket}
		if l.file, err = lockfile.Create(dir, id+fileSuffix, data); err != nil {
			return nil, err
		}
		if l.UnixListener, err = listen(dir, socket); err == nil {
			return l, nil
		}
		l.remove()
	}
	return nil, err
}

// places are where the socket of an id may be, with the best first.
func places(dir, id string) (sockets []string) {
	if socket := filepath.Join(dir, id+suffix); len(socket) <= MaxPath {
		return []string{socket}
	}
	for _, tmp := range []string{os.TempDir(), "/tmp"} {
		own, err := filepath.Abs(filepath.Join(tmp, dirPrefix+id))
		if socket := filepath.Join(own, id+suffix); err == nil && len(socket) <= MaxPath {
			sockets = append(sockets, socket)
		}
	}
	return sockets
}

func listen(dir, socket string) (*net.UnixListener, error) {
	if own := filepath.Dir(socket); own != filepath.Clean(dir) {
		if err := os.Mkdir(own, 0o700); err != nil {
			return nil, err
		}
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: socket})
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(socket, 0o600); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// File is the file that tells of the socket.
func (l *Listener) File() string { return l.file.Path() }

// Close ends the listening, and removes the socket and the file.
func (l *Listener) Close() error {
	err := l.UnixListener.Close()
	l.remove()
	return err
}

func (l *Listener) remove() {
	Remove(l.file.Path(), l.socket)
	l.file.Remove()
}

// Remove removes a file that tells of a socket, of a process that has ended, and
// the socket before it. Of the name that the file has for that, only what belongs
// to the file is believed.
func Remove(file, socket string) {
	id := strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))
	os.Remove(filepath.Join(filepath.Dir(file), id+suffix))
	own := filepath.Dir(socket)
	if filepath.IsAbs(socket) && filepath.Base(socket) == id+suffix && filepath.Base(own) == dirPrefix+id {
		os.Remove(socket)
		os.Remove(own)
	}
	os.Remove(file)
}

// FileMost is what the file of a Listener may have, in bytes.
const FileMost = 64 << 10

// RemoveDead removes the file of a Listener, and its socket, if the process has ended
// that made them, and reports whether it has.
func RemoveDead(file string) bool {
	release, err := lockfile.Claim(file)
	if err != nil || release == nil {
		return false
	}
	defer release()
	var told struct{ Socket string }
	if b, err := lockfile.Read(file, FileMost); err == nil {
		json.Unmarshal(b, &told) // whatever it says
	}
	Remove(file, told.Socket)
	return true
}

// How often Dial looks for a socket of which a file tells, and the pause between. Time
// is not what counts: a process that is held up does not look.
const (
	dialTries = 1000
	dialPause = time.Millisecond
)

// Dial connects to the socket of which a file tells, of another process of this
// user. Where the process is about to listen, or to end, it waits for a moment.
func Dial(ctx context.Context, file, socket string) (*net.UnixConn, error) {
	var d net.Dialer
	for try := 1; ; try++ {
		c, err := d.DialContext(ctx, "unix", socket)
		if err == nil {
			c := c.(*net.UnixConn)
			if err = CheckUser(c); err == nil {
				return c, nil
			}
			c.Close()
			return nil, err
		}
		// A socket has its name before anybody listens there.
		soon := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED)
		if _, gone := os.Lstat(file); gone != nil || !soon || try == dialTries {
			return nil, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(dialPause):
		}
	}
}
