//go:build !linux || !(amd64 || arm64)

package vdso

var native *arch

func stub() []byte { return nil }

// OwnRate returns 1: no clock is patched on this system.
func OwnRate() (rate float64, patched bool) { return 1, false }

// Machine returns 0: nothing depends on it where no clock is patched.
func Machine(int) int64 { return 0 }
