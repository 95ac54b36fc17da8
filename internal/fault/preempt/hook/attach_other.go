//go:build !unix

package hook

import "errors"

// Map fails: nodes are not processes on this system.
func Map(int) (_ *Board, unmap func(), err error) { return nil, nil, errors.ErrUnsupported }
