// Package goexe recognizes executables that are written in Go. Package debug/buildinfo would make every test binary heavier.
package goexe

import (
	"bytes"
	"encoding/binary"
	"io"
)

// Is reports whether exe is an ELF file with the section that Go's linker writes, and that strip keeps.
func Is(exe io.ReaderAt) bool {
	read := func(offset, size uint64) []byte { // pads with zeros beyond the end of the file
		b := make([]byte, min(size, 1<<16))
		io.ReadFull(io.NewSectionReader(exe, int64(offset), int64(len(b))), b)
		return b
	}
	const headerSize = 64 // of an ELF file header, and of a section header
	e := binary.NativeEndian
	file := read(0, headerSize)
	names := read(e.Uint64(file[40:])+uint64(e.Uint16(file[62:]))*headerSize, headerSize)
	return bytes.Contains(read(e.Uint64(names[24:]), e.Uint64(names[32:])), []byte(".go.buildinfo\x00"))
}
