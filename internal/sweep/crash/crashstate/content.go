package crashstate

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"iter"
	"slices"
)

const (
	blockSize   = 4096 // the unit in which the kernel writes back
	sectorSize  = 512  // the unit that a disk writes atomically
	chunkBlocks = 64
)

// hashSeed is fixed for the process only: hashes are never stored, and decide no order.
var hashSeed = maphash.MakeSeed()

// A content is the bytes of a file. It is immutable, and shares unchanged blocks with the versions that it was made from. Zeros
// take no memory. The zero value is an empty file.
type content struct {
	size   int64
	sum    uint64   // of the hashes of all blocks
	chunks []*chunk // sorted
	time   int64    // of the last modification; ignored when contents are compared
}

type chunk struct {
	first  int64 // the number of blocks[0]
	blocks [chunkBlocks]*block
}

// A block is nil if it has only zeros.
type block struct {
	data []byte // without trailing zeros
	hash uint64 // of the data and of the block's number
}

func newBlock(number int64, data []byte) *block {
	if data = bytes.TrimRight(data, "\x00"); len(data) == 0 {
		return nil
	}
	return &block{data, maphash.Comparable(hashSeed, [2]uint64{uint64(number), maphash.Bytes(hashSeed, data)})}
}

func (b *block) bytes() []byte {
	if b == nil {
		return nil
	}
	return b.data
}

func (b *block) sum() uint64 {
	if b == nil {
		return 0
	}
	return b.hash
}

// find returns the index of the chunk that contains a block, or the index at which that chunk belongs.
func (c content) find(number int64) (int, bool) {
	return slices.BinarySearchFunc(c.chunks, number-number%chunkBlocks, func(k *chunk, first int64) int { return cmp.Compare(k.first, first) })
}

func (c content) block(number int64) *block {
	if i, ok := c.find(number); ok {
		return c.chunks[i].blocks[number%chunkBlocks]
	}
	return nil
}

// blocks yields the blocks that are not nil, starting at block number from.
func (c content) blocks(from int64) iter.Seq2[int64, *block] {
	return func(yield func(int64, *block) bool) {
		i, _ := c.find(from)
		for _, k := range c.chunks[i:] {
			for j, b := range &k.blocks {
				if number := k.first + int64(j); b != nil && number >= from && !yield(number, b) {
					return
				}
			}
		}
	}
}

// A patch is a list of new blocks for a content, by ascending number.
type patch []replacement

type replacement struct {
	number int64
	block  *block
}

func (c content) with(p patch) content {
	if len(p) == 0 {
		return c
	}
	c.chunks = slices.Clone(c.chunks)
	var own *chunk
	for _, r := range p {
		if first := r.number - r.number%chunkBlocks; own == nil || own.first != first {
			own = &chunk{first: first}
			if i, ok := c.find(first); ok {
				*own, c.chunks[i] = *c.chunks[i], own
			} else {
				c.chunks = slices.Insert(c.chunks, i, own)
			}
		}
		slot := &own.blocks[r.number%chunkBlocks]
		c.sum += r.block.sum() - (*slot).sum()
		*slot = r.block
	}
	return c
}

// write returns the content after a write at off. The result retains slices of data.
func (c content) write(off int64, data []byte) content {
	var p patch
	for len(data) > 0 {
		number, at := off/blockSize, int(off%blockSize)
		n := min(len(data), blockSize-at)
		piece := data[:n]
		if old := c.block(number).bytes(); at > 0 || n < len(old) {
			piece = make([]byte, max(len(old), at+n))
			copy(piece, old)
			copy(piece[at:], data[:n])
		}
		p = append(p, replacement{number, newBlock(number, piece)})
		off, data = off+int64(n), data[n:]
		c.size = max(c.size, off)
	}
	return c.with(p)
}

// zero clears the bytes from off up to end, and keeps the size.
func (c content) zero(off, end int64) content {
	var p patch
	for number, b := range c.blocks(off / blockSize) {
		start, n := number*blockSize, int64(len(b.data))
		if start >= end {
			break
		}
		switch from, to := max(off-start, 0), min(end-start, n); {
		case from >= to:
		case to == n:
			p = append(p, replacement{number, newBlock(number, b.data[:from])})
		default:
			data := slices.Clone(b.data)
			clear(data[from:to])
			p = append(p, replacement{number, newBlock(number, data)})
		}
	}
	return c.with(p)
}

func (c content) truncate(size int64) content {
	c = c.zero(size, 1<<63-1)
	c.size = size
	return c
}

func (c content) equal(d content) bool { return c.size == d.size && c.sum == d.sum }

// diff returns the numbers of the blocks that differ, ascending.
func diff(a, b content) (numbers []int64) {
	var none chunk
	for x, y := a.chunks, b.chunks; len(x)+len(y) > 0; {
		p, q, first := &none, &none, int64(1<<63-1)
		if len(y) > 0 {
			first = y[0].first
		}
		if len(x) > 0 && x[0].first <= first {
			first, p, x = x[0].first, x[0], x[1:]
		}
		if len(y) > 0 && y[0].first == first {
			q, y = y[0], y[1:]
		}
		for i := 0; p != q && i < chunkBlocks; i++ {
			if p.blocks[i].sum() != q.blocks[i].sum() {
				numbers = append(numbers, first+int64(i))
			}
		}
	}
	return numbers
}
