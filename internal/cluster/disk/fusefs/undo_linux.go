package fusefs

import (
	"os"
	"sync"

	"github.com/distkit/dist/internal/cluster/disk/durable"
)

// An undoFile stores the durable contents of overwritten blocks. In memory they would need a size
// limit, beyond which unsynced data would have to become durable.
type undoFile struct {
	file *os.File

	mu   sync.Mutex
	last slot
	free []slot
}

// A slot is the number of a block in an undoFile. Slot 0 stands for a block of zeros.
type slot = durable.Slot

var zeros [blockSize]byte

func newUndoFile(dir string) (*undoFile, error) {
	f, err := os.CreateTemp(dir, "undo")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		f.Close()
		return nil, err
	}
	return &undoFile{file: f}, nil
}

func (u *undoFile) put(b *[blockSize]byte) (s slot, err error) {
	if *b == zeros {
		return 0, nil
	}
	u.mu.Lock()
	if n := len(u.free); n > 0 {
		s, u.free = u.free[n-1], u.free[:n-1]
	} else {
		u.last++
		s = u.last
	}
	u.mu.Unlock()
	if _, err := u.file.WriteAt(b[:], int64(s)*blockSize); err != nil {
		u.release(s)
		return 0, err
	}
	return s, nil
}

func (u *undoFile) get(s slot, b *[blockSize]byte) error {
	if s == 0 {
		*b = zeros
		return nil
	}
	_, err := u.file.ReadAt(b[:], int64(s)*blockSize)
	return err
}

func (u *undoFile) release(s slot) {
	if s != 0 {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.free = append(u.free, s)
	}
}
