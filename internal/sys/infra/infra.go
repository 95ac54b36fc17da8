// Package infra tells an infrastructure error from a missing feature. A missing feature, such as FUSE, is
// permanent, and may lead to a skip, a fallback or a gap. An infrastructure error, such as a full disk, says nothing about what the machine
// supports, and has to fail the test.
//
// Errors are classified by their text, because most of them come from other processes.
package infra

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
)

// kinds has the messages of the kernel, libc and Go's runtime for each kind of trouble, in lower case.
var kinds = []struct {
	messages []string
	remedy   string
}{
	{[]string{"no space left on device", "disk quota exceeded", "signal: bus error", "signal sigbus"}, // the last two: a mapped file could not grow
		"free some disk space, or point TMPDIR and the caches at a larger disk"},
	{[]string{"file too large", "file size limit exceeded"}, "raise ulimit -f"},
	{[]string{"cannot allocate memory", "out of memory", "no buffer space available", "failed to reserve page summary memory"},
		"free some memory, or run fewer tests at once (go test -p 1)"},
	{[]string{"signal: killed"}, "the machine has probably run out of memory: free some, or run fewer tests at once (go test -p 1)"},
	{[]string{"too many open files", "failed with 24"}, "raise ulimit -n, or run fewer tests at once"},
	{[]string{"resource temporarily unavailable", "failed to create new os thread", "pthread_create failed"},
		"raise the limit on processes (ulimit -u, or pids.max of the container), or run fewer tests at once"},
	{[]string{"input/output error", "stale file handle", "stale nfs file handle"}, "check the disk and the kernel's log"},
}

// Remedy returns what to do about the infrastructure error that a text reports, or "" if it reports none.
func Remedy(text string) string {
	text = strings.ToLower(strings.ReplaceAll(text, syscall.ENOSPC.Error()+namespaceLimit, ""))
	for _, k := range kinds {
		for _, message := range k.messages {
			if strings.Contains(text, message) {
				return k.remedy
			}
		}
	}
	return ""
}

// Is reports whether err is an [Error], or its text reports one. Do not ask about errors that an injected fault may have caused.
func Is(err error) bool { return IsMarked(Mark(err)) }

// An Error is known to come from the infrastructure.
type Error struct {
	Err    error
	Remedy string
}

func (e *Error) Error() string {
	first, rest, hasMore := strings.Cut(e.Err.Error(), "\n")
	if hasMore {
		rest = "\n" + rest
	}
	return first + ": " + e.Remedy + rest
}

func (e *Error) Unwrap() error { return e.Err }

// Mark returns an [Error] if the text of err reports one. It returns any other error, and nil, as it is.
func Mark(err error) error {
	if err == nil || IsMarked(err) {
		return err
	}
	if remedy := Remedy(err.Error()); remedy != "" {
		return &Error{err, remedy}
	}
	return err
}

// IsMarked reports whether err wraps an [Error]. Unlike [Is], it ignores the text.
func IsMarked(err error) bool { return errors.As(err, new(*Error)) }

const namespaceLimit = " (namespaces are limited by /proc/sys/user)"

// OfNamespace annotates the error of a call that may create a namespace. Linux reports namespaces that are switched off with
// ENOSPC, which would otherwise be taken for a full disk.
func OfNamespace(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("%w%s", err, namespaceLimit)
	}
	return err
}

// Once is like [sync.OnceValues], for a function that probes the machine. It does not remember an infrastructure error: the next call probes again.
func Once[T any](probe func() (T, error)) func() (T, error) {
	var (
		mu      sync.Mutex
		isKnown bool
		value   T
		err     error
	)
	return func() (T, error) {
		mu.Lock()
		defer mu.Unlock()
		if !isKnown {
			value, err = probe()
			isKnown = !Is(err)
		}
		return value, err
	}
}
