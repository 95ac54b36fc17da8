//go:build unix

package standby

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// awaitStandby returns when no waiter has a goroutine.
func awaitStandby(t *testing.T) {
	t.Helper()
	Enable(nil)
	for deadline := time.Now().Add(time.Minute); ; {
		err := goleak.Find()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

// reader reads a pipe through Read, and passes on its bytes and then its error.
func reader(t *testing.T, polled bool) (r, w *os.File, got chan any) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	got = make(chan any, 8)
	read := func() error {
		for b := make([]byte, 1); ; got <- b[0] {
			if _, err := r.Read(b); err != nil {
				return err
			}
		}
	}
	if polled {
		Read(r, r.SetReadDeadline, read, func(err error) { got <- err })
	} else {
		Read(nil, r.SetReadDeadline, read, func(err error) { got <- err })
	}
	return r, w, got
}

func TestNothingIsMissed(t *testing.T) {
	r, w, got := reader(t, true)
	for i := range byte(2) {
		awaitStandby(t)
		w.Write([]byte{i})
		if b := <-got; b != i {
			t.Errorf("read %v, want %d", b, i)
		}
	}
	awaitStandby(t)
	r.Close()
	if err, _ := (<-got).(error); !errors.Is(err, os.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}

	event, called := make(chan struct{}), make(chan struct{})
	When(func() { close(called) }, nil, event)
	awaitStandby(t)
	if closed(called) {
		t.Fatal("standby was taken for the event")
	}
	close(event)
	<-called
}

func TestHoldEndsStandby(t *testing.T) {
	_, w, got := reader(t, false)
	awaitStandby(t)
	w.Close()
	Hold()
	defer Release()
	if err := <-got; err != io.EOF || Idle() {
		t.Errorf("read %v; idle: %v", err, Idle())
	}
}

func TestContains(t *testing.T) {
	for _, at := range []int{0, chunk - 3, chunk, 2*chunk + 7} {
		data := append(make([]byte, at), "needle"...)
		if !contains(bytes.NewReader(data), []byte("other"), []byte("needle")) || contains(bytes.NewReader(data), []byte("needles")) {
			t.Errorf("wrong with the text at %d", at)
		}
	}
}

// goleak.Find, which these tests use, is also what a TestMain calls after dist.Main.
func TestStrictNeedsAChecker(t *testing.T) {
	if Enable(nil); Strict() {
		t.Error("this binary is taken to link a leak checker")
	}
}
