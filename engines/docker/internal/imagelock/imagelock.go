// Package imagelock keeps processes from making the same image at the same time.
//
// Docker's containerd image store moves a tag by deleting it and creating it anew, without a lock.
// Of two builds, imports or pulls that finish together, one fails or loses its image.
package imagelock

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"runtime"
	"syscall"
	"time"
)

const retryInterval = 20 * time.Millisecond

// Lock waits until no other process in this network namespace holds the lock of a key. It calls
// waiting, which may be nil, each time it finds the lock taken. It fails only if ctx is done:
// where there are no such locks, the caller goes ahead without one.
//
// The lock is an abstract Unix socket. Unlike a file, it is shared by all users, whatever their
// temporary and cache directories, and nothing is left of it after a kill.
func Lock(ctx context.Context, key string, waiting func()) (unlock func(), err error) {
	address := fmt.Sprintf("@dist-image-%x", sha256.Sum256([]byte(key)))
	for runtime.GOOS == "linux" {
		socket, err := net.ListenPacket("unixgram", address)
		if err == nil {
			return func() { socket.Close() }, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			break
		}
		if waiting != nil {
			waiting()
		}
		select {
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for another process that makes the same image: %w", ctx.Err())
		}
	}
	return func() {}, nil
}
