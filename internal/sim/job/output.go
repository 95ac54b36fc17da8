package job

import (
	"bytes"
	"fmt"
)

// This file shortens what the tests of a trial print, while they do. A search has many trials, and nobody reads most of their logs.

// OutputWindow is how many bytes are kept of the beginning of the output, before each failure, and of its end.
const OutputWindow = 1 << 20

// An Abridger collects the output. The zero value is empty.
type Abridger struct {
	kept    []byte
	omitted int // bytes, since the last that was kept
}

// Keep adds some output as it is, and returns all that there is.
func (a *Abridger) Keep(text []byte) []byte {
	if a.omitted > 0 {
		if n := len(a.kept); n > 0 && a.kept[n-1] != '\n' {
			a.kept = append(a.kept, '\n')
		}
		a.kept, a.omitted = fmt.Appendf(a.kept, "… %d bytes, which a replay shows\n", a.omitted), 0
	}
	if a.kept == nil {
		a.kept = text
	} else {
		a.kept = append(a.kept, text...)
	}
	return a.kept
}

// Skip adds only the lines of package testing, which say what has become of each test.
func (a *Abridger) Skip(text []byte) {
	const mark, escape = 0x16, 0x1b // since Go 1.27, the second precedes a mark that the test itself prints
	for line := range bytes.Lines(text) {
		i := bytes.LastIndexByte(line, mark)
		if i < 0 || i > 0 && line[i-1] == escape || !isFraming(line[i+1:]) {
			a.omitted += len(line)
			continue
		}
		a.omitted += i
		a.Keep(bytes.Clone(line[i:]))
	}
}

func isFraming(afterMark []byte) bool {
	word := string(afterMark[:min(len(afterMark), 4)])
	return word == "=== " || word == "--- " || word == "PASS" || word == "FAIL"
}
