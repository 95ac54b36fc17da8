package crashlog

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/lazy"
)

const (
	handlerBanner = ": panic serving "
	// maxHandlerReport is the length at which a report is cut, in bytes. net/http logs up to 64 KiB of the stack, which a
	// logger may escape.
	maxHandlerReport = 128 << 10
)

// handlerPanic matches what net/http and golang.org/x/net/http2 log before the value of a panic.
var handlerPanic = lazy.Regexp(`http2?` + handlerBanner + `\S*: `)

// HandlerPanics returns the panics that net/http has recovered and logged between two offsets of a log file, one for each
// signature. It returns nil if the file cannot be read. The log may have gigabytes.
func HandlerPanics(file string, from, to int64) (all []Cause) {
	if from >= to {
		return nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	var report []byte // from the value of a panic on; nil between reports
	seen := make(map[string]bool)
	finish := func() {
		if c, ok := readHandlerPanic(string(report)); ok && !seen[c.Signature()] {
			seen[c.Signature()] = true
			all = append(all, c)
		}
		report = nil
	}
	log := bufio.NewReaderSize(io.NewSectionReader(f, from, to-from), maxHandlerReport)
	for err == nil || err == bufio.ErrBufferFull {
		var line []byte
		line, err = log.ReadSlice('\n')
		var match []int
		if bytes.Contains(line, []byte(handlerBanner)) {
			match = handlerPanic().FindIndex(line)
		}
		if match != nil {
			finish()
			report = bytes.Clone(line[match[1]:])
		} else if report != nil && len(report) < maxHandlerReport {
			report = append(report, line...)
		}
	}
	finish()
	return all
}

// readHandlerPanic parses the value of a panic, and the stack that follows it. It reports false if there is no such stack.
func readHandlerPanic(report string) (c Cause, ok bool) {
	first, _, _ := strings.Cut(report, "\n")
	if quoted := unquoteRest(first); stack.Parse(quoted) != nil { // a structured logger has put it all on one line
		report = quoted
	}
	lines := strings.Split(report, "\n")
	for i := 1; i < min(len(lines), maxShown); i++ {
		if g, ok := stack.Read(lines[i:]); ok {
			c.Message = shorten("panic: "+lines[0], 2*maxPart)
			c.setGoStack(g.Frames)
			return c, true
		}
	}
	return c, false
}

// unquoteRest decodes the rest of a Go or JSON string, up to its closing quote.
func unquoteRest(text string) string {
	var b strings.Builder
	for text != "" && text[0] != '"' {
		r, _, rest, err := strconv.UnquoteChar(text, '"')
		if err != nil { // an escape that only JSON has: drop the backslash
			text = text[1:]
			continue
		}
		b.WriteRune(r)
		text = rest
	}
	return b.String()
}
