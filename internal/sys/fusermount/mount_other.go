//go:build !linux

package fusermount

// UnmountBelow does nothing: only Linux has disks.
func UnmountBelow(string) error { return nil }
