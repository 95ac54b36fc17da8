package durable

// Sync makes a span of the file durable: WholeFile, or that of a synchronous write or an msync. The caller then commits the
// journal through Layout.
func (f *File) Sync(m Medium, s Span) error {
	if s != WholeFile {
		return f.syncSpan(m, s)
	}
	f.syncAll(m)
	return nil
}

// syncAll makes a file's data durable, except for lost blocks.
func (f *File) syncAll(m Medium) {
	a := &f.data
	f.Blank = false
	if !a.dirty {
		return
	}
	a.dirty, a.cleared = false, nil
	for i := range a.blocks {
		f.syncBlock(m, i)
	}
	m.Complete()
	if len(a.blocks) == 0 {
		f.Clean(m)
	}
}

func (f *File) syncBlock(m Medium, i int64) {
	if b, ok := f.blocks[i]; ok && !b.lost {
		f.Layout = max(f.Layout, b.needs)
		m.Release(b.old)
		delete(f.blocks, i)
	}
}

// syncSpan makes the blocks of a synchronous write or of an msync durable, with the metadata that it
// takes to read them. Other writes to the file stay unsynced.
func (f *File) syncSpan(m Medium, s Span) error {
	a := &f.data
	if !a.dirty {
		return nil
	}
	for i := range s.blocks() {
		f.syncBlock(m, i)
	}
	if err := f.syncCleared(m); err != nil {
		return err
	}
	a.resized = max(a.resized, min(RoundUp(s.End), m.Size()))
	a.size, a.reserved = a.resized, m.Reservation()
	a.history.first = 0
	m.Complete()
	if len(a.blocks) == 0 && a.size == m.Size() {
		f.Clean(m)
	}
	return nil
}

// syncCleared makes truncations and punched holes durable.
func (f *File) syncCleared(m Medium) error {
	a := &f.data
	if a.cleared == nil {
		return nil
	}
	var old [BlockSize]byte
	for i, b := range a.blocks {
		if !b.written && !b.lost {
			f.syncBlock(m, i)
			continue
		}
		if err := m.Load(b.old, &old); err != nil {
			return err
		}
		for _, s := range a.cleared {
			if from, to := max(s.Off-i*BlockSize, 0), min(s.End-i*BlockSize, BlockSize); from < to {
				clear(old[from:to])
			}
		}
		cleared, err := m.Save(&old)
		if err != nil {
			return err
		}
		m.Release(b.old)
		b.old = cleared
		a.blocks[i] = b
	}
	a.cleared = nil
	return nil
}

// FailSync records a failed sync: the unsynced changes in its span are lost.
func (f *File) FailSync(m Medium, s Span) {
	for i, b := range f.blocks {
		if s.Off < (i+1)*BlockSize && i*BlockSize < s.End {
			b.lost = true
			f.blocks[i] = b
		}
	}
	m.Complete()
}

// Clean makes the file's current state durable, even what a failed sync has lost.
func (f *File) Clean(m Medium) {
	f.DropContents(m)
	f.data = data{}
	m.SetUnsynced(false)
}

// DropContents forgets the durable contents of a temporary file, but not its sizes.
func (f *File) DropContents(m Medium) {
	for _, b := range f.blocks {
		m.Release(b.old)
	}
	clear(f.blocks)
	f.history.appends = nil
	m.Complete()
}

// ChangedOutside records that the file was changed past its disk, which counts as a sync. It reports whether the file had unsynced
// data.
func (f *File) ChangedOutside(m Medium) (unsynced bool) {
	f.holes = nil
	if unsynced = f.blocks != nil; unsynced {
		f.Clean(m)
	}
	return unsynced
}

// keeps reports whether Revert would keep a part of the last write.
func (f *File) keeps(torn Span) bool { return f.dirty && torn.Off <= f.size && torn.End > torn.Off }

// TornBytes returns how many bytes of a write Revert would keep, if that is neither none nor all of them.
func (f *File) TornBytes(write, torn Span) int64 {
	if !f.keeps(torn) || torn.End == write.End {
		return 0
	}
	return torn.End - torn.Off
}

// Revert restores the file's durable contents, and returns the number of bytes lost. It keeps torn, the part of the last
// write that has reached the disk. The caller then calls Clean.
func (f *File) Revert(m Medium, torn Span) (lost int64, err error) {
	before, _ := m.Usage()
	size := before
	f.holes = nil
	if f.dirty {
		size = f.size
		m.Reserve(f.reserved)
	}
	var piece []byte
	if f.keeps(torn) {
		piece = make([]byte, torn.End-torn.Off)
		n, err := m.Read(piece, torn.Off)
		if err != nil {
			return 0, err
		}
		piece = piece[:n]
	}
	if size != before {
		if err := m.Truncate(size); err != nil {
			return 0, err
		}
	}
	var old [BlockSize]byte
	for i, b := range f.blocks {
		start, end := i*BlockSize, size
		if b.written {
			end = max(size, before)
		}
		lost += max(0, min(BlockSize, end-start)-int64(b.intact))
		if start >= size || b.kept || b.hole && m.Allocate(PunchHole|KeepSize, Span{start, start + BlockSize}) == nil {
			continue
		}
		if err := m.Load(b.old, &old); err != nil {
			return 0, err
		}
		if err := m.Write(old[:min(BlockSize, size-start)], start); err != nil {
			return 0, err
		}
	}
	if len(piece) > 0 {
		lost = max(0, lost-int64(len(piece)))
		err = m.Write(piece, torn.Off)
	}
	return lost, err
}
