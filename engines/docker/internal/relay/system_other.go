//go:build !linux

package relay

import (
	"errors"
	"net/netip"

	"github.com/distkit/dist/internal/sys/sockets"
)

func addAliases(netip.Addr, []netip.Addr) error { return errors.ErrUnsupported }

type tap struct{}

func openTaps(netip.Addr) []tap { return nil }

func (tap) wait() {}

func (tap) drain(func(sockets.Entry)) {}
