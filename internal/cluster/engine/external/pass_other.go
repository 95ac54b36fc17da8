//go:build !linux

package external

import (
	"errors"
	"net"
	"os"
)

func passable() (net.Conn, *os.File, error) { return nil, nil, errors.ErrUnsupported }

func (*server) pass(uint64, *os.File) error { return errors.ErrUnsupported }

func binary() (string, error) { return os.Executable() }
