//go:build !linux

package lineage

import "time"

// A Tree is empty on this system, where only the process group can be signalled.
type Tree struct{}

func NewTree(int, string, time.Time) *Tree { return nil }

func (*Tree) Pause() (bool, error)               { return true, nil }
func (*Tree) Resume() error                      { return nil }
func (*Tree) Kill()                              {}
func (*Tree) End(time.Duration) ([]Stray, error) { return nil, nil }
func (*Tree) Blocked() bool                      { return false }
func (*Tree) PauseFirst() bool                   { return false }
