package remote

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
	"github.com/distkit/dist/internal/sys/usersocket"
	"github.com/distkit/dist/internal/text/spelling"
)

// The registry is a directory with a file for each owner, which is written once and locked as long
// as the owner lives. Its clusters change all the time, so the owner is asked for those.
const (
	registry       = "owners" // the directory's name
	registrySuffix = ".owner"
	registryFormat = 1 // of the files; another one is not read
)

// A Record is what the registry says of an owner.
type Record struct {
	File    string    `json:"-"`       // of the registry
	Version int       `json:"version"` // of the file's format
	Module  string    `json:"module"`  // version of this module, for people
	Kind    string    `json:"kind"`    // what the owner is: "dist up"
	Open    bool      `json:"open"`    // its clusters are for all of the user's tests, not for one run
	PID     int       `json:"pid"`
	Started time.Time `json:"started"`
	Socket  string    `json:"socket"` // where it listens
	Secret  string    `json:"secret"` // that clients have to present
}

// name tells owners apart, for people.
func (r *Record) name() string { return fmt.Sprintf("%s, pid %d", spelling.Command(r.Kind), r.PID) }

// Records returns the owners that are alive, and removes the files of those that are not. notes
// describe files that are foreign or unreadable. The error is about the directory.
func Records() (records []Record, notes []string, err error) {
	files, err := lockfile.Files(registry, registrySuffix)
	if err != nil {
		return nil, nil, err
	}
	for _, file := range files {
		r, note := look(file)
		if note != "" {
			notes = append(notes, note)
		}
		if r != nil {
			records = append(records, *r)
		}
	}
	return records, notes, nil
}

// Dead returns the registry's files of owners that have ended without removing
// theirs. It removes nothing; [Records] does.
func Dead() ([]string, error) { return lockfile.Dead(registry, registrySuffix) }

// ReadRecord reads the file of an owner that is known to live.
func ReadRecord(file string) (Record, error) {
	b, err := lockfile.Read(file, usersocket.FileMost)
	if err != nil {
		return Record{}, err
	}
	r, err := parseRecord(b)
	r.File = file
	if err != nil {
		return Record{}, fmt.Errorf("%s: %w", file, err)
	}
	return r, nil
}

// look is Records for one file.
func look(file string) (r *Record, note string) {
	b, err := lockfile.Read(file, usersocket.FileMost)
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
	var record Record
	if err == nil {
		record, err = parseRecord(b)
	}
	record.File = file
	release, claimErr := lockfile.Claim(file)
	switch {
	case release != nil: // dead, whatever it says
		defer release()
		usersocket.Remove(file, record.Socket)
		if err != nil {
			return nil, fmt.Sprintf("removed %s, of an owner that has ended: %v", file, err)
		}
		return nil, ""
	case errors.Is(claimErr, fs.ErrNotExist):
		return nil, ""
	case err != nil:
		return nil, fmt.Sprintf("ignored %s: %v", file, err)
	case claimErr != nil:
		return nil, fmt.Sprintf("ignored %s: %v", file, claimErr)
	}
	return &record, ""
}

// parseRecord validates the file, which anything may have written.
func parseRecord(b []byte) (Record, error) {
	var head struct{ Version int }
	if err := json.Unmarshal(b, &head); err != nil {
		return Record{}, fmt.Errorf("it is not what an owner writes: %w", err)
	}
	if head.Version != registryFormat {
		return Record{}, fmt.Errorf("it was written by another version of dist, in format %d; this one reads format %d", head.Version, registryFormat)
	}
	var r Record
	if err := json.Unmarshal(b, &r); err != nil {
		return Record{}, fmt.Errorf("it is not what an owner writes: %w", err)
	}
	switch {
	case r.PID < 1, len(r.Secret) < usersocket.MinSecret, !filepath.IsAbs(r.Socket), len(r.Socket) > usersocket.MaxPath,
		strings.ContainsFunc(r.Kind+r.Module+r.Socket, func(c rune) bool { return c < ' ' }):
		return r, errors.New("it is not what an owner writes")
	}
	return r, nil
}
