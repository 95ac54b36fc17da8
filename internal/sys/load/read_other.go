//go:build !linux

package load

func read([]int) (r reading, ok bool) { return r, false }
