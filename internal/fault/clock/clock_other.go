//go:build !linux

package clock

import (
	"os/exec"

	"github.com/distkit/dist/internal/fault/clock/vdso"
)

// Try returns an error that says why nodes cannot have their own clocks on this system.
func Try() error { return vdso.Supported() }

// A Gate does not exist on this system.
type Gate struct{}

func NewGate(*exec.Cmd) (*Gate, error) { return nil, Try() }
func (*Gate) Run() error               { return Try() }
func (*Gate) Cancel()                  {}

type tracer struct{}

func trace(*Clock, int, bool) (*tracer, error)           { return nil, Try() }
func (*tracer) follows(int) bool                         { return false }
func (*tracer) whileStopped(float64, func() error) error { return Try() }
func (*tracer) do(func()) bool                           { return false }
func (*tracer) census() (int64, []string)                { return 0, nil }
func (*tracer) paused() bool                             { return false }

func checkRate(float64, int) error { return Try() }
