package races

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
)

// interleavedWrites sends a frame's header and body in two writes, on a connection that two goroutines share.
func interleavedWrites(fixed bool) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		return err
	}
	defer client.Close()
	server, err := listener.Accept()
	if err != nil {
		return err
	}
	defer server.Close()

	var mu sync.Mutex
	send := func(body string) {
		if fixed {
			mu.Lock()
			defer mu.Unlock()
		}
		if _, err := fmt.Fprintf(client, "%d:", len(body)); err != nil {
			panic(err)
		}
		if _, err := io.WriteString(client, body); err != nil {
			panic(err)
		}
	}
	if err := concurrently(func() { send("get") }, func() { send("ping") }); err != nil {
		return err
	}
	client.Close()
	received, err := io.ReadAll(server)
	if err != nil {
		return err
	}
	switch string(received) {
	case "3:get4:ping", "4:ping3:get":
		return nil
	}
	return fmt.Errorf("corrupt frames: %q", received)
}

// statThenCreate takes a lock file by checking that it is missing, and then creating it.
func statThenCreate(fixed bool) error {
	dir, err := os.MkdirTemp("", "races")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "lock")
	flags := os.O_WRONLY | os.O_CREATE
	if fixed {
		flags |= os.O_EXCL
	}
	var owners atomic.Int64
	acquire := func() {
		if _, err := os.Stat(path); err == nil {
			return
		}
		file, err := os.OpenFile(path, flags, 0o600)
		if errors.Is(err, fs.ErrExist) {
			return
		}
		if err != nil {
			panic(err)
		}
		defer file.Close()
		owners.Add(1)
	}
	if err := concurrently(acquire, acquire); err != nil {
		return err
	}
	return expect("owners of the lock file", owners.Load(), 1)
}
