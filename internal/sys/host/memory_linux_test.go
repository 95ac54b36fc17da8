package host

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestMemory(t *testing.T) {
	total, free, ok := Memory()
	if !ok || free == 0 || free > total {
		t.Errorf("%d of %d bytes are free, %v", free, total, ok)
	}
	elsewhere(t, nil) // as where /proc is not mounted
	if total, _, ok := Memory(); ok || total == 0 {
		t.Errorf("without /proc there are %d bytes in all, and what is free is told: %v", total, ok)
	}
}

func TestRlimit(t *testing.T) {
	var r unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r); err != nil {
		t.Fatal(err)
	}
	if n := Rlimit(unix.RLIMIT_NOFILE); n != r.Cur {
		t.Errorf("%d files, want %d", n, r.Cur)
	}
	if n := Rlimit(-1); n != 1<<64-1 {
		t.Errorf("a resource that there is not has the limit %d", n)
	}
}
