package usersocket

import (
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/sys/lockfile"
)

// begin listens below dir, with a file that has the socket's name.
func begin(t *testing.T, dir string) (l *Listener, socket string) {
	t.Helper()
	if !Available {
		t.Skip("no such sockets")
	}
	l, err := Listen(dir, ".x", func(s string) any { socket = s; return s })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l, socket
}

// shortDir is a directory in which sockets can be.
func shortDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "")
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func isEmpty(t *testing.T, dir string) {
	t.Helper()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left in %s: %v, %v", dir, left, err)
	}
}

func TestListen(t *testing.T) {
	dir := shortDir(t)
	l, socket := begin(t, dir)
	if info, err := os.Stat(socket); err != nil || info.Mode().Perm() != 0o600 || filepath.Dir(socket) != dir {
		t.Errorf("the socket: %s, %v, %v", socket, info, err)
	}
	var told string
	b, err := lockfile.Read(l.File(), 1<<10)
	if err == nil {
		err = json.Unmarshal(b, &told)
	}
	if told != socket || err != nil {
		t.Errorf("the file has %q, %v", b, err)
	}
	if release, _ := lockfile.Claim(l.File()); release != nil {
		t.Error("the file is taken for one of somebody who has ended")
	}
	c, err := Dial(t.Context(), l.File(), socket)
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	l.Close()
	isEmpty(t, dir)
	if _, err := Dial(t.Context(), l.File(), socket); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Dial() of what has ended: %v", err)
	}
}

// TestLongName: where a directory has too long a name the socket has another.
func TestLongName(t *testing.T) {
	deep := filepath.Join(t.TempDir(), strings.Repeat("d", 100))
	tmp := shortDir(t)
	t.Setenv("TMPDIR", tmp)
	if err := os.Mkdir(deep, 0o700); err != nil {
		t.Fatal(err)
	}
	l, socket := begin(t, deep)
	own := filepath.Dir(socket)
	if len(socket) > MaxPath || filepath.Dir(own) != tmp {
		t.Errorf("the socket is %s", socket)
	}
	if run := regexp.MustCompile(`^dist-[a-z2-7]{16}$`); run.MatchString(filepath.Base(own)) {
		t.Errorf("%s is named as the directory of a test run, which is removed when nobody holds it", own)
	}
	if info, err := os.Stat(own); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("its directory: %v, %v", info, err)
	}
	l.Close()
	isEmpty(t, tmp)
	isEmpty(t, deep)

	t.Setenv("TMPDIR", filepath.Join(tmp, "missing"))
	if _, socket = begin(t, deep); filepath.Dir(filepath.Dir(socket)) != "/tmp" {
		t.Errorf("without a temporary directory the socket is %s", socket)
	}
}

// Whoever is killed while it begins to listen, or ends, has left a file for the
// socket that there is: it is there first, and goes last.
func TestFileAroundSocket(t *testing.T) {
	if !Available {
		t.Skip("no such sockets")
	}
	dir := shortDir(t)
	exists := func(file string) bool { _, err := os.Lstat(file); return err == nil }
	for range 50 {
		names, seen, over := make(chan string, 1), make(chan struct{}), make(chan struct{})
		go func() {
			defer close(over)
			socket := <-names
			file := strings.TrimSuffix(socket, suffix) + ".x"
			for !exists(socket) {
			}
			first := exists(file)
			close(seen)
			for exists(socket) {
				if !exists(file) && exists(socket) {
					first = false
				}
			}
			if !first {
				t.Error("a socket of which no file tells")
			}
		}()
		l, err := Listen(dir, ".x", func(socket string) any { names <- socket; return socket })
		if err != nil {
			t.Fatal(err)
		}
		<-seen
		l.Close()
		<-over
	}
	isEmpty(t, dir)
}

// TestDialSoon: the file is there, and the socket will be in a moment; or it has its
// name already, and nobody listens there yet.
func TestDialSoon(t *testing.T) {
	if !Available {
		t.Skip("no such sockets")
	}
	for _, named := range []bool{false, true} {
		dir := shortDir(t)
		file, socket := filepath.Join(dir, "a.x"), filepath.Join(dir, "a.sock")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		listen := func() *net.UnixListener {
			l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: socket})
			if err != nil {
				t.Fatal(err)
			}
			return l
		}
		if named {
			l := listen()
			l.SetUnlinkOnClose(false)
			l.Close()
		}
		dialed := make(chan error)
		go func() {
			c, err := Dial(t.Context(), file, socket)
			if err == nil {
				c.Close()
			}
			dialed <- err
		}()
		select {
		case err := <-dialed:
			t.Fatalf("Dial() has not waited: %v", err)
		case <-time.After(20 * time.Millisecond):
		}
		if named {
			os.Remove(socket)
		}
		l := listen()
		defer l.Close()
		if err := <-dialed; err != nil {
			t.Errorf("Dial() = %v", err)
		}
	}
}

// TestRemove: what a file says of a socket is believed only if it is named as
// what this package makes.
func TestRemove(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"precious", "other.sock"} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		Remove(filepath.Join(dir, "elsewhere", "id.x"), file)
		if _, err := os.Stat(file); err != nil {
			t.Errorf("%s has been removed", name)
		}
	}
}
