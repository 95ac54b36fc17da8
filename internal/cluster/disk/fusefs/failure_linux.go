package fusefs

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
)

// A saboteur injects the failure of a recording, and tells the recorder what only a request knows. It sees one write or sync at
// a time, since the recorder executes them in turn.
type saboteur struct {
	fileop.Failure
	full int // how many more operations find no space

	noted   fileop.Op // the Point, Room and Injected of the current request
	written bool      // it is a write that has failed, and taken effect
}

// errShort asks for half of a write.
var errShort = errors.New("it is cut short")

// decide returns the error that a write or a sync has to fail with, if any.
func (s *saboteur) decide(d *Disk, r *request) (err error) {
	s.noted = fileop.Op{Point: r.point, Room: r.room}
	if s.Way != "" && r.point != "" && fileop.HashOf(r.point) == s.Point {
		if s.Skip--; s.Skip == -1 {
			err = s.strike(r)
		}
	}
	if err == nil && s.full > 0 && r.room && !r.writeback {
		s.full--
		err = unix.ENOSPC
	}
	if err != nil {
		names := d.namesOf(r)
		s.noted.Injected = fmt.Sprintf("%s %s fails: %v", r.verb(), names[len(names)-1], err)
	}
	return err
}

func (s *saboteur) strike(r *request) error {
	switch {
	case s.Way == fileop.EIO:
		return unix.EIO
	case s.Way == fileop.Full:
		s.full = fileop.FullFor
	case r.room && r.written.End-r.written.Off > 1:
		s.full = 1
		return errShort
	}
	return nil
}

// annotate adds what is known of the current request to its first op.
func (s *saboteur) annotate(op *fileop.Op) {
	op.Point, op.Room, op.Injected = s.noted.Point, s.noted.Room, s.noted.Injected
	s.noted, s.written = fileop.Op{}, false
}
