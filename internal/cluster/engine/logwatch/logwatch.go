// Package logwatch waits for lines in the logs of nodes.
package logwatch

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
)

// A Source is the log of one node.
type Source interface {
	// File returns the name of the log, or why it cannot be read now. op begins the error.
	File(op string) (string, error)
	// Process reports whether the node runs, and the offset at which the output of its last
	// process begins.
	Process() (running bool, from int64)
	// Lost returns an error that says why a node is not running, and marks the exit as seen by the test; nil if the node may be
	// about to start.
	Lost(ctx context.Context) error
}

// A Watch returns each matching line of some logs once. It is not safe for concurrent use.
type Watch struct {
	op      string
	pattern *regexp.Regexp
	sources []Source
	offsets []int64 // the offset of the next line in each source
	current bool    // only lines of the current processes count
	turn    int     // the source to read first, so that a busy source does not starve the others
}

// Current watches all past and future output of the nodes' current processes. The argument of names the nodes in errors.
func Current(of string, pattern *regexp.Regexp, sources ...Source) *Watch {
	op := fmt.Sprintf("wait for a line %q of %s", pattern, of)
	return &Watch{op: op, pattern: pattern, sources: sources, offsets: make([]int64, len(sources)), current: true}
}

// FromNow watches what the nodes print from now on, across restarts.
func FromNow(of string, pattern *regexp.Regexp, sources ...Source) *Watch {
	w := Current(of, pattern, sources...)
	w.current = false
	for i, s := range sources {
		if file, err := s.File(w.op); err == nil { // otherwise Next says why
			w.offsets[i] = engine.LogSize(file)
		}
	}
	return w
}

// The shortest and the longest pause between two reads of the logs.
const (
	firstPause = time.Millisecond
	lastPause  = 20 * time.Millisecond
)

// Next waits for a matching line, and returns it with the index of its source. It gives up when
// ctx ends, or all nodes are down.
func (w *Watch) Next(ctx context.Context) (source int, line string, err error) {
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		anyRuns := false
		for range w.sources {
			i := w.turn
			w.turn = (i + 1) % len(w.sources)
			file, err := w.sources[i].File(w.op)
			if err != nil {
				return 0, "", err
			}
			running, from := w.sources[i].Process() // before reading, so that the log is complete up to an exit
			anyRuns = anyRuns || running
			if w.current {
				w.offsets[i] = max(w.offsets[i], from)
			}
			line, found, err := Find(file, &w.offsets[i], w.pattern.MatchString)
			if err != nil {
				return 0, "", fmt.Errorf("%s: %w", w.op, err)
			}
			if found {
				return i, line, nil
			}
		}
		if !anyRuns {
			var errs []error
			for _, s := range w.sources {
				errs = append(errs, s.Lost(ctx))
			}
			if err := errors.Join(errs...); err != nil {
				return 0, "", fmt.Errorf("%s: %w", w.op, err)
			}
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return 0, "", fmt.Errorf("%s: %w", w.op, ctx.Err())
		}
	}
}

// Find returns the first complete line of a file that matches, starting at an offset, and moves the offset past all lines that it
// has read. A missing file counts as empty.
func Find(file string, offset *int64, match func(string) bool) (line string, found bool, err error) {
	f, err := os.Open(file)
	if errors.Is(err, os.ErrNotExist) {
		return "", false, nil
	}
	if err != nil {
		return "", false, err
	}
	defer f.Close()
	r := bufio.NewReader(io.NewSectionReader(f, *offset, math.MaxInt64-*offset))
	for {
		text, err := r.ReadString('\n')
		if err == io.EOF {
			return "", false, nil
		}
		if err != nil {
			return "", false, err
		}
		*offset += int64(len(text))
		if text = strings.TrimRight(text, "\r\n"); match(text) {
			return text, true, nil
		}
	}
}
