package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"reflect"
	"slices"
	"sync"
	"syscall"

	"github.com/distkit/dist/internal/cluster/wire/errkey"
	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/misuse"
)

// A RemoteError is the error that the far side's handler returned. Its text
// crosses, and which of the errors it was, or wrapped, that mean the same on both
// sides, which errors.Is then finds:
//
//   - context.Canceled, context.DeadlineExceeded, errors.ErrUnsupported;
//   - io.EOF, io.ErrUnexpectedEOF, net.ErrClosed, os.ErrDeadlineExceeded;
//   - fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, fs.ErrClosed, fs.ErrInvalid,
//     which are those of package os;
//   - a syscall.Errno, such as syscall.ECONNREFUSED;
//   - what has been given to Carry.
//
// Any other error in its chain is found by [RemoteError.Is].
type RemoteError struct {
	Text  string
	is    []error
	chain []identity
}

func (e *RemoteError) Error() string { return e.Text }

func (e *RemoteError) Unwrap() []error { return e.is }

// Is reports whether the handler's error was target, or wrapped it.
func (e *RemoteError) Is(target error) bool {
	id, ok := identityOf(target)
	return ok && slices.ContainsFunc(e.chain, id.matches)
}

// A PanicError is a panic of the far side's handler.
type PanicError = catch.PanicError

// portable are the errors whose identity crosses, in the order of their bits.
var portable = []error{
	context.Canceled, context.DeadlineExceeded, io.EOF, io.ErrUnexpectedEOF,
	fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, fs.ErrClosed, fs.ErrInvalid,
	os.ErrDeadlineExceeded, net.ErrClosed, errors.ErrUnsupported,
}

// carried are those that somebody has added, by their names, which are the same in
// all processes of one binary.
var carried struct {
	sync.RWMutex
	names []string
	errs  []error
}

// Carry has the identity of further errors cross, where both sides have been told
// of them: by their text, and those with the same text by the order in which they
// were given to Carry. It panics if one is nil or cannot be compared.
func Carry(errs ...error) {
	carried.Lock()
	defer carried.Unlock()
	for _, err := range errs {
		if err == nil || !reflect.ValueOf(err).Comparable() {
			misuse.Panic(fmt.Sprintf("dist.RegisterErrors: %T cannot be matched by errors.Is: pass a sentinel error, as in var ErrNotFound = errors.New(\"not found\")", err))
		}
		if slices.Contains(carried.errs, err) {
			continue
		}
		name := err.Error()
		for i := 2; slices.Contains(carried.names, name); i++ {
			name = fmt.Sprintf("%s #%d", err.Error(), i)
		}
		carried.names, carried.errs = append(carried.names, name), append(carried.errs, err)
	}
}

type failure struct {
	Text    string     `cbor:"1,keyasint"`
	Is      uint       `cbor:"2,keyasint,omitempty"` // bits of portable
	Panic   bool       `cbor:"3,keyasint,omitempty"`
	Stack   string     `cbor:"4,keyasint,omitempty"`
	Errnos  []uint64   `cbor:"5,keyasint,omitempty"`
	Carried []string   `cbor:"6,keyasint,omitempty"` // names
	Cause   errkey.Key `cbor:"7,keyasint,omitempty"`
	Chain   []identity `cbor:"8,keyasint,omitempty"`
}

func encodeFailure(err error) []byte {
	var f failure
	if p, ok := err.(*PanicError); ok {
		f = failure{Text: p.Value, Stack: p.Stack, Panic: true}
	} else {
		f.Text = fmt.Sprint(err) // which survives a nil pointer as an error, and an Error that panics
		f.identify(err)
	}
	b, merr := encoder.Marshal(f)
	if merr != nil { // strings and numbers: cannot happen
		panic(merr)
	}
	return b
}

// identify notes what err is. Its methods are not ours, and may panic.
func (f *failure) identify(err error) {
	defer func() { recover() }()
	defer func() { f.Chain = appendIdentities(nil, err) }() // even if an Is method panics, and without the lock
	for i, target := range portable {
		if errors.Is(err, target) {
			f.Is |= 1 << i
		}
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		f.Errnos = errnos([]uint64{uint64(errno)}, err)
	}
	carried.RLock()
	defer carried.RUnlock()
	for i, target := range carried.errs {
		if errors.Is(err, target) {
			f.Carried = append(f.Carried, carried.names[i])
		}
	}
	f.Cause = errkey.Of(err)
}

// errnos appends what an error is or wraps besides: those of several peers are one
// error, by errors.Join.
func errnos(list []uint64, err error) []uint64 {
	switch e := err.(type) {
	case syscall.Errno:
		if n := uint64(e); !slices.Contains(list, n) {
			list = append(list, n)
		}
	case interface{ Unwrap() error }:
		return errnos(list, e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, err := range e.Unwrap() {
			list = errnos(list, err)
		}
	}
	return list
}

func decodeFailure(b []byte) error {
	var f failure
	if err := decoder.Unmarshal(b, &f); err != nil {
		return fmt.Errorf("unreadable error from the far side: %w", err)
	}
	if f.Panic {
		return &PanicError{Value: f.Text, Stack: f.Stack}
	}
	e := &RemoteError{Text: f.Text, chain: f.Chain}
	for i, target := range portable {
		if f.Is&(1<<i) != 0 {
			e.is = append(e.is, target)
		}
	}
	for _, n := range f.Errnos {
		e.is = append(e.is, syscall.Errno(n))
	}
	carried.RLock()
	defer carried.RUnlock()
	for i, name := range carried.names {
		if slices.Contains(f.Carried, name) {
			e.is = append(e.is, carried.errs[i])
		}
	}
	if f.Cause != "" {
		e.is = append(e.is, f.Cause)
	}
	return e
}
