package crashlog

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/clip"
)

const (
	// dumpHead and dumpTail are how many lines are kept from the start and from the end of a dump. Go and Java begin with the
	// frame that has failed, and Python ends with it.
	dumpHead, dumpTail = 300, 60
	// maxLine is the length at which a line is cut, in bytes.
	maxLine = 1000
)

// Tail returns the last n lines of a log, up to the first read error. It leaves out the middle of long stack
// dumps, which would otherwise push their own cause out.
func Tail(log io.Reader, n int) []string {
	var lines, end []string // end has the latest lines of a dump that is past its head
	length := 0             // of that dump
	closeDump := func() {
		if omitted := length - dumpHead - len(end); omitted > 0 {
			lines = append(lines, fmt.Sprintf("\t… (%d lines of stacks)", omitted))
		}
		lines, end, length = append(lines, end...), nil, 0
	}
	for r := bufio.NewReader(log); ; {
		line, ok := nextLine(r)
		if !ok {
			break
		}
		if inDump(line) {
			length++
		} else {
			closeDump()
		}
		if length > dumpHead {
			end = lastOf(append(end, line), dumpTail)
		} else {
			lines = lastOf(append(lines, line), n+dumpHead) // blank lines at the end do not count
		}
	}
	closeDump()
	for len(lines) > 1 && lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	return slices.Clone(lastOf(stack.SeparatePanics(lines), n))
}

func lastOf(lines []string, n int) []string { return lines[max(len(lines)-n, 0):] }

// nextLine returns a line, cut to maxLine.
func nextLine(r *bufio.Reader) (line string, ok bool) {
	start, more, err := r.ReadLine()
	if err != nil {
		return "", false
	}
	line = clip.Bytes(strings.TrimRight(string(start), "\r"), maxLine)
	for more && err == nil {
		_, more, err = r.ReadLine()
	}
	return line, true
}

// inDump reports whether a line may be part of a stack dump.
func inDump(line string) bool {
	return isIndented(line) || stack.IsTraceLine(line)
}
