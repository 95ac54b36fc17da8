package main

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// futex is the cheapest way for two processes to sleep until one has a message for the other.
var futex = kind{
	serve: func(name string) error {
		s, err := mapSlot(name, os.O_CREATE)
		if err != nil {
			return err
		}
		for {
			s.await(toServer)
			s.give(toClient) // the echo is there already
		}
	},
	dial: func(name string) (echo, error) {
		s, err := mapSlot(name, 0)
		if err != nil {
			return nil, err
		}
		var mu sync.Mutex
		return func(b []byte) ([]byte, error) {
			mu.Lock()
			defer mu.Unlock()
			n := copy(s.body[:], b)
			s.give(toServer)
			s.await(toClient)
			return append([]byte(nil), s.body[:n]...), nil
		}, nil
	},
}

// A slot is the memory that both processes share: whose turn it is, and a message.
type slot struct {
	turn atomic.Uint32
	body [1 << 20]byte
}

const (
	toClient = iota
	toServer
)

func mapSlot(name string, flags int) (*slot, error) {
	f, err := os.OpenFile(name, os.O_RDWR|flags, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size := int(unsafe.Sizeof(slot{}))
	if flags != 0 {
		err = f.Truncate(int64(size))
	} else if info, statErr := f.Stat(); statErr != nil || info.Size() < int64(size) {
		err = errors.Join(statErr, errors.New("nobody serves yet"))
	}
	if err != nil {
		return nil, err
	}
	b, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	return (*slot)(unsafe.Pointer(&b[0])), nil
}

// Operations of futex(2).
const (
	futexWait = iota
	futexWake
)

func (s *slot) give(turn uint32) {
	s.turn.Store(turn)
	unix.Syscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(&s.turn)), futexWake, 1, 0, 0, 0)
}

func (s *slot) await(turn uint32) {
	for s.turn.Load() != turn {
		unix.Syscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(&s.turn)), futexWait, uintptr(1-turn), 0, 0, 0)
	}
}
