package volume

import (
	"errors"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/sys/infra"
)

func TestInfrastructureErrorIsNotUnsupported(t *testing.T) {
	var limit syscall.Rlimit
	check(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	check(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}))
	_, err := findWay()
	check(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
	if !infra.IsMarked(err) || errors.As(err, new(*Unsupported)) {
		t.Errorf("without descriptors: got %v, want the machine's trouble", err)
	}
}
