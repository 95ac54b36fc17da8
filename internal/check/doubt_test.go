package check

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestDoubtful(t *testing.T) {
	for err, want := range map[error]bool{
		context.DeadlineExceeded: true,
		context.Canceled:         true,
		io.ErrUnexpectedEOF:      true,
		syscall.EAGAIN:           true,
		&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}:                             true,
		errors.New("rpc error: code = Unavailable desc = read: connection reset by peer"): true,
		&net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}:                             false,
		errors.New("connection refused"):                                                  false,
		errors.New("not the leader"):                                                      false,
	} {
		if got := Doubtful(fmt.Errorf("not done: %w", err)); got != want {
			t.Errorf("%v: got %v", err, got)
		}
	}
}
