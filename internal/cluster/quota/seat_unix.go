//go:build unix

package quota

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/standby"
)

// A seat is this process's place in the directory that all share: a file, and a named
// pipe beside that.
type seat struct {
	dir  string   // "": not found yet
	fd   int      // of the file, locked as long as the process lives; 0: there is none yet
	now  record   // what the file's name says
	text string   // and what is in the file
	pipe *os.File // others write into it to wake this process; nil if it cannot be had
}

// lockFile is locked by whoever looks at the directory, and changes anything.
const lockFile = "lock"

// lockPatience is how long that may take: it takes microseconds, unless whoever has
// it locked was stopped just then. Only tests change it.
var lockPatience = 5 * time.Second

// update has f look at what all processes have, and change what this one has and
// wants. Then it writes that down. a.mu is held. f may be nil.
func (a *Allowance) update(f func(*table)) error {
	if a.closed {
		return os.ErrClosed
	}
	lock, err := a.lock()
	if err != nil {
		return err
	}
	s := &a.seat
	was := s.now
	t, err := s.list()
	if err == nil {
		if f != nil {
			f(&t)
		}
		err = a.write(t)
	}
	unix.Flock(lock, unix.LOCK_UN) // at once, though a process that is being started has the descriptor, too
	unix.Close(lock)
	if err == nil && (s.now.nodes() < was.nodes() || s.now.tests < was.tests || s.now.wants < was.wants || was.wants > 0 && s.now.ticket > was.ticket) {
		if before, head := t.queue(ask{id: a.id, ticket: most + 1}); before > 0 {
			s.wake(head)
		}
	}
	return err
}

// lock locks the directory, which is found or made before if need be.
func (a *Allowance) lock() (fd int, err error) {
	begin, pause := time.Now(), 50*time.Microsecond
	for found := false; ; {
		if a.seat.dir == "" {
			found = true
			if a.seat.dir, err = a.place(); err != nil {
				a.seat.dir = ""
				return 0, err
			}
		}
		file := filepath.Join(a.seat.dir, lockFile)
		fd, err = openLocked(file, unix.O_CREAT)
		switch {
		case errors.Is(err, unix.EWOULDBLOCK):
			if time.Since(begin) > lockPatience {
				// Whoever has it was stopped just then. Without the file, all others
				// go on with a new one.
				os.Remove(file)
				begin = time.Now()
			}
			time.Sleep(pause)
			pause = min(2*pause, 2*time.Millisecond)
		case errors.Is(err, fs.ErrNotExist) && !found:
			a.seat.dir = "" // somebody has removed it
		default:
			return fd, err
		}
	}
}

// openLocked opens and locks a file. The error is EWOULDBLOCK if somebody has it.
func openLocked(file string, flags int) (fd int, err error) {
	for {
		fd, err = unix.Open(file, flags|unix.O_RDWR|unix.O_CLOEXEC|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0o600)
		if err == nil {
			if err = unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB); err == nil {
				return fd, nil
			}
			unix.Close(fd)
		} else if info, statErr := os.Lstat(file); statErr == nil && !info.Mode().IsRegular() && os.Remove(file) == nil {
			continue // a link, a directory: nothing of ours
		}
		if err != unix.EINTR {
			return 0, &os.PathError{Op: "lock", Path: file, Err: err}
		}
	}
}

// list reads what all have.
func (s *seat) list() (t table, err error) {
	dir, err := unix.Open(s.dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: s.dir, Err: err}
	}
	defer unix.Close(dir)
	buf := make([]byte, 8<<10)
	for {
		n, err := unix.ReadDirent(dir, buf)
		if err != nil {
			return nil, &os.PathError{Op: "read", Path: s.dir, Err: err}
		}
		if n == 0 {
			break
		}
		_, _, names := unix.ParseDirent(buf[:n], -1, nil)
		for _, name := range names {
			if r, ok := parse(name); ok {
				t = append(t, r)
			}
		}
	}
	var st unix.Stat_t
	if s.fd > 0 && (!slices.Contains(t, s.now) || unix.Fstat(s.fd, &st) == nil && st.Nlink == 0) {
		s.leave() // somebody has removed our file, or taken us out of the queue
	}
	return t, nil
}

// write has the file of this process say what that has and wants now. t is what the
// others have.
func (a *Allowance) write(t table) error {
	s := &a.seat
	now, text := a.own()
	if s.fd > 0 && now != s.now {
		err := unix.Rename(filepath.Join(s.dir, s.now.file()), filepath.Join(s.dir, now.file()))
		if errors.Is(err, fs.ErrNotExist) {
			s.leave()
		} else if err != nil {
			return err
		}
	}
	if s.fd == 0 {
		fd, err := openLocked(filepath.Join(s.dir, now.file()), unix.O_CREAT)
		if err != nil {
			return err
		}
		s.fd, s.now, s.text = fd, now, ""
		a.listen()
		for _, r := range t {
			if r != now {
				s.dead(r) // what killed processes have left
			}
		}
	}
	s.now = now
	if text != s.text && now.nodes()+now.wants > 0 {
		unix.Pwrite(s.fd, []byte(text), 0) // for others to show: nothing depends on it
		s.text = text
	}
	return nil
}

// dead reports whether the process of a file has ended, and removes its files then.
func (s *seat) dead(r record) bool {
	file := filepath.Join(s.dir, r.file())
	fd, err := openLocked(file, 0)
	if errors.Is(err, unix.EWOULDBLOCK) || errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE) {
		return false
	}
	os.Remove(file)
	if r.id != s.now.id {
		os.Remove(s.pipeOf(r))
	}
	if err == nil {
		unix.Close(fd)
	}
	return true
}

// leave gives the file up.
func (s *seat) leave() {
	unix.Close(s.fd)
	s.fd = 0
	if s.pipe != nil {
		s.pipe.Close()
		s.pipe = nil
	}
}

func (s *seat) pipeOf(r record) string { return filepath.Join(s.dir, "wake-"+strconv.Itoa(r.id)) }

// listen has this process look when others wake it. Without a pipe it does so now and
// then while it waits, and does not give up idle nodes.
func (a *Allowance) listen() {
	file := a.seat.pipeOf(a.seat.now)
	os.Remove(file)
	unix.Mkfifo(file, 0o600)
	// For writing too, or it would be at its end whenever nobody else has it open.
	// On macOS, os.OpenFile keeps a named pipe out of the poller, and Read would fail with EAGAIN.
	fd, err := unix.Open(file, unix.O_RDWR|unix.O_NONBLOCK|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	pipe := os.NewFile(uintptr(fd), file)
	a.seat.pipe = pipe
	standby.Read(pipe, pipe.SetReadDeadline, func() error {
		b := make([]byte, 64)
		for {
			if _, err := pipe.Read(b); err != nil {
				return err
			}
			a.nudged()
		}
	}, func(error) {})
}

// wake has a process look at the directory.
func (s *seat) wake(r record) {
	fd, err := unix.Open(s.pipeOf(r), unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC|unix.O_NOFOLLOW, 0)
	if err == nil {
		unix.Write(fd, []byte{1}) // full: it has enough to read
		unix.Close(fd)
	}
}

// Close gives back all that the process has.
func (a *Allowance) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.clusters, a.grants, a.waiters = nil, nil, nil
	if s := &a.seat; s.fd > 0 {
		a.update(nil)
		os.Remove(filepath.Join(s.dir, s.now.file()))
		os.Remove(s.pipeOf(s.now))
		s.leave()
	}
	a.closed = true
}
