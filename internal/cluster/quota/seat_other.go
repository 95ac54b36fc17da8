//go:build !unix

package quota

import "errors"

type seat struct{ dir string }

func (a *Allowance) update(func(*table)) error {
	return errors.New("this system cannot rename a file that is locked")
}

func (s *seat) dead(record) bool { return false }
func (s *seat) wake(record)      {}

// Close gives back all that the process has.
func (a *Allowance) Close() {}
