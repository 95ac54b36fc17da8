// Package freeaddr finds loopback addresses for servers that tests and benchmarks start without dist.
package freeaddr

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"syscall"
)

// Reserve returns n distinct TCP addresses that nothing listens on. Each is left in TIME_WAIT, so for a minute
// Linux gives it to no listener that asks for any port, while one that names it still gets it. The idea is from
// Yelp's ephemeral-port-reserve.
func Reserve(n int) (addrs []string, err error) {
	// A child that is forked meanwhile would keep the listeners open until it execs. On other systems
	// package net takes this lock itself, and taking it twice could deadlock.
	if runtime.GOOS == "linux" {
		// Package os forks once without the lock, to probe for pidfds. FindProcess gets that over with.
		if self, err := os.FindProcess(os.Getpid()); err == nil {
			self.Release()
		}
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err == nil {
			defer l.Close() // only at the end, or the kernel may pick the port again
			err = leaveTimeWait(l)
		}
		if err != nil {
			return nil, fmt.Errorf("reserve a loopback port: %w", err)
		}
		addrs = append(addrs, l.Addr().String())
	}
	return addrs, nil
}

// leaveTimeWait opens and closes one connection to l.
func leaveTimeWait(l net.Listener) error {
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		return err
	}
	defer client.Close()
	server, err := l.Accept()
	if err != nil {
		return err
	}
	return server.Close() // the side that closes first gets the TIME_WAIT
}
