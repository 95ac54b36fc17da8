//go:build linux && (amd64 || arm64)

package memfs

import (
	"maps"

	"github.com/distkit/dist/internal/cluster/disk/durable"
)

const pageSize = durable.BlockSize

// contents are the bytes of a sparse file. A page is zero beyond the end of the file.
type contents struct {
	size   int64
	pages  map[int64]*[pageSize]byte
	mirror *mirror // nil unless the file is mapped
}

// Usage returns the size of the file, and how many bytes are allocated.
func (c *contents) Usage() (size, allocated int64) { return c.size, int64(len(c.pages)) * pageSize }

func (c *contents) read(b []byte, off int64) int {
	b = b[:max(0, min(int64(len(b)), c.size-off))]
	for rest := b; len(rest) > 0; {
		part := rest[:min(len(rest), int(pageSize-off%pageSize))]
		if page := c.pages[off/pageSize]; page != nil {
			copy(part, page[off%pageSize:])
		} else {
			clear(part)
		}
		rest, off = rest[len(part):], off+int64(len(part))
	}
	return len(b)
}

func (c *contents) write(b []byte, off int64) {
	for len(b) > 0 {
		if c.pages == nil {
			c.pages = make(map[int64]*[pageSize]byte)
		}
		page := c.pages[off/pageSize]
		if page == nil {
			page = new([pageSize]byte)
			c.pages[off/pageSize] = page
		}
		n := copy(page[off%pageSize:], b)
		c.mirror.write(page[off%pageSize:][:n], off)
		b, off = b[n:], off+int64(n)
		c.size = max(c.size, off)
	}
}

func (c *contents) truncate(size int64) {
	if size < c.size {
		c.punch(durable.Span{Off: size, End: durable.RoundUp(c.size)})
	}
	c.size = size
	c.mirror.truncate(size)
}

func (c *contents) allocate(mode uint32, s durable.Span) {
	if mode&durable.Clearing != 0 {
		c.punch(s)
	}
	if mode&durable.KeepSize == 0 && s.End > c.size {
		c.truncate(s.End)
	}
}

// punch zeroes a span, and frees the pages within it.
func (c *contents) punch(s durable.Span) {
	c.mirror.punch(s)
	zero := func(i int64, page *[pageSize]byte) (whole bool) {
		from, to := max(s.Off-i*pageSize, 0), min(s.End-i*pageSize, pageSize)
		if page != nil && from < to {
			clear(page[from:to])
		}
		return to-from == pageSize
	}
	if (s.End-s.Off)/pageSize > int64(len(c.pages)) {
		maps.DeleteFunc(c.pages, zero)
		return
	}
	for i := s.Off / pageSize; i*pageSize < s.End; i++ {
		if zero(i, c.pages[i]) {
			delete(c.pages, i)
		}
	}
}

// NextData returns the first offset at or after off that is not in a hole; false if there is none.
func (c *contents) NextData(off int64) (int64, bool) {
	if c.pages[off/pageSize] != nil {
		return off, off < c.size
	}
	next := c.size
	for i := range c.pages {
		if i*pageSize > off {
			next = min(next, i*pageSize)
		}
	}
	return next, next < c.size
}

// Tail returns the last bytes of the file, at most n.
func (c *contents) Tail(n int64) []byte {
	b := make([]byte, min(n, c.size))
	c.read(b, c.size-int64(len(b)))
	return b
}

// Part returns the bytes between two offsets within the file.
func (c *contents) Part(from, to int64) []byte {
	b := make([]byte, to-from)
	c.read(b, from)
	return b
}

// Free turns the bytes between two offsets into a hole, from the beginning of their first page, and without any event.
func (c *contents) Free(from, to int64) { c.punch(durable.Span{Off: durable.RoundDown(from), End: to}) }
