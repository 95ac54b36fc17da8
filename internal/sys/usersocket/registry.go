package usersocket

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sys/lockfile"
)

// An Entry is what every file of a [Registry] says. A registry's own type of record embeds it.
type Entry struct {
	File    string    `json:"-"`
	Version int       `json:"version"` // of the file's format
	PID     int       `json:"pid"`
	Started time.Time `json:"started"`
	Socket  string    `json:"socket"` // where the process listens
	Secret  string    `json:"secret"` // that clients have to present
}

func (e *Entry) entry() *Entry { return e }

// A record is a pointer to a struct that embeds an Entry.
type record[R any] interface {
	*R
	entry() *Entry
}

// A Registry is a directory with a file for each listening process of one kind. A file is written
// once, and is locked for as long as its process lives.
type Registry[R any, P record[R]] struct {
	Dir    string // the directory's name, as for lockfile.Dir
	Suffix string // of the files' names
	Format int    // of the files; another one is not read
	Writer string // the kind of process, for messages: "an owner"
}

// Listen opens a socket, and enters this process into the registry. It fills in the Entry of r, and
// writes r to the file.
func (g Registry[R, P]) Listen(r P) (*Listener, error) {
	dir, err := lockfile.Dir(g.Dir)
	if err != nil {
		return nil, err
	}
	e := r.entry()
	*e = Entry{Version: g.Format, PID: os.Getpid(), Started: time.Now(), Secret: Random()}
	l, err := Listen(dir, g.Suffix, func(socket string) any {
		e.Socket = socket
		return r
	})
	if err != nil {
		return nil, err
	}
	e.File = l.File()
	return l, nil
}

// Records returns the records of the processes that are alive, and removes the files of those that
// are not. notes describe files that are foreign or unreadable. The error is about the directory.
func (g Registry[R, P]) Records() (records []R, notes []string, err error) {
	files, err := lockfile.Files(g.Dir, g.Suffix)
	if err != nil {
		return nil, nil, err
	}
	for _, file := range files {
		r, note := g.look(file)
		if note != "" {
			notes = append(notes, note)
		}
		if r != nil {
			records = append(records, *r)
		}
	}
	return records, notes, nil
}

// Dead returns the files of processes that have ended without removing theirs. It removes nothing.
func (g Registry[R, P]) Dead() ([]string, error) { return lockfile.Dead(g.Dir, g.Suffix) }

// Read reads the file of a process that is known to live.
func (g Registry[R, P]) Read(file string) (r R, err error) {
	b, err := lockfile.Read(file, FileMost)
	if err != nil {
		return r, err
	}
	parsed, err := g.Parse(b)
	if err != nil {
		return r, fmt.Errorf("%s: %w", file, err)
	}
	P(&parsed).entry().File = file
	return parsed, nil
}

// look is Records for one file.
func (g Registry[R, P]) look(file string) (_ *R, note string) {
	b, err := lockfile.Read(file, FileMost)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ""
	}
	if errors.Is(err, lockfile.ErrForeign) { // in a directory of ours, under a name of ours
		if os.Remove(file) != nil {
			return nil, fmt.Sprintf("ignored %v", err)
		}
		return nil, fmt.Sprintf("removed %v", err)
	}
	if errors.Is(err, lockfile.ErrOtherUser) || errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Sprintf("ignored %v", err)
	}
	var r R
	if err == nil {
		r, err = g.Parse(b)
	}
	e := P(&r).entry()
	e.File = file
	release, claimErr := lockfile.Claim(file)
	switch {
	case release != nil: // dead, whatever it says
		defer release()
		Remove(file, e.Socket)
		if err != nil {
			return nil, fmt.Sprintf("removed %s, of %s that has ended: %v", file, g.Writer, err)
		}
		return nil, ""
	case errors.Is(claimErr, fs.ErrNotExist):
		return nil, ""
	case err != nil:
		return nil, fmt.Sprintf("ignored %s: %v", file, err)
	case claimErr != nil:
		return nil, fmt.Sprintf("ignored %s: %v", file, claimErr)
	}
	return &r, ""
}

// Parse validates the contents of a file, which anything may have written. If they are invalid, it
// still returns what it could decode, so that the socket of a dead process can be removed.
func (g Registry[R, P]) Parse(b []byte) (r R, err error) {
	invalid := fmt.Errorf("it is not what %s writes", g.Writer)
	var head struct{ Version int }
	if err := json.Unmarshal(b, &head); err != nil {
		return r, fmt.Errorf("%w: %w", invalid, err)
	}
	if head.Version != g.Format {
		return r, fmt.Errorf("it was written by another version of dist, in format %d; this one reads format %d", head.Version, g.Format)
	}
	if err := json.Unmarshal(b, &r); err != nil {
		return r, fmt.Errorf("%w: %w", invalid, err)
	}
	e := P(&r).entry()
	// Messages quote the record's texts, which must not be able to control a terminal.
	hasControl := strings.ContainsFunc(fmt.Sprint(r), func(c rune) bool { return c < ' ' || c == 0x7f })
	if e.PID < 1 || len(e.Secret) < MinSecret || !filepath.IsAbs(e.Socket) || len(e.Socket) > MaxPath || hasControl {
		return r, invalid
	}
	return r, nil
}
