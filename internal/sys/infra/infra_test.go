//go:build unix

package infra

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestIs(t *testing.T) {
	clone := &os.PathError{Op: "fork/exec", Path: "/proc/self/exe", Err: syscall.ENOSPC}
	for want, errs := range map[bool][]error{
		true: {
			syscall.ENOSPC, syscall.EDQUOT, syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE, syscall.EAGAIN, syscall.EIO, syscall.ENOBUFS, syscall.EFBIG,
			errors.New("link: signal: killed"), errors.New("fusermount3: Too many open files"), OfNamespace(syscall.ENOMEM),
			errors.Join(OfNamespace(clone), syscall.ENOSPC),
		},
		false: {syscall.EPERM, syscall.ENOSYS, syscall.ENOENT, syscall.ENODEV, syscall.EINVAL, syscall.EUSERS, OfNamespace(clone)},
	} {
		for _, err := range errs {
			if sent := errors.New(err.Error()); Is(err) != want || Is(sent) != want {
				t.Errorf("%v: got %t, and %t as text; want %t", err, Is(err), Is(sent), want)
			}
		}
	}
}

func TestMark(t *testing.T) {
	err := Mark(Mark(fmt.Errorf("start: %w\ndetails", syscall.EMFILE)))
	if text := err.Error(); !errors.Is(err, syscall.EMFILE) || strings.Count(text, "ulimit -n") != 1 || !strings.HasSuffix(text, "\ndetails") {
		t.Errorf("got %q", text)
	}
}

func TestOnceForgetsInfrastructureErrors(t *testing.T) {
	results := []error{syscall.EMFILE, syscall.EPERM, nil}
	calls := 0
	probe := Once(func() (int, error) {
		calls++
		return calls, results[calls-1]
	})
	for _, want := range []error{syscall.EMFILE, syscall.EPERM, syscall.EPERM} {
		if _, err := probe(); err != want {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
