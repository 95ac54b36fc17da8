package events

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"
	"strings"
)

// FileName is what a run's file is called in its directory.
const FileName = "events.jsonl"

// A Record is what a file says.
type Record struct {
	Header Header
	Events []Event // in order of At
	Bad    int     // lines that cannot be read; one at the end that was cut is none
}

// Open reads a file, which may be that of a run that still goes on, or was
// killed.
func Open(name string) (*Record, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	r, err := Read(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}

// Limits of what is read. They are above what a Recorder writes.
const (
	maxReadLine = 1 << 20
	maxHeld     = 12 * MaxBytes // bytes of memory for all events
)

// Read reads a file's contents. Kinds and fields that it does not know are left
// out, and so is what is no line of the schema. Something else than events is an
// error, and so is more than a Recorder can have written.
func Read(r io.Reader) (*Record, error) { return readWithin(r, 2*MaxBytes, maxHeld) }

func readWithin(r io.Reader, maxSize int64, maxHeld int) (*Record, error) {
	eventSize, itemSize := int(reflect.TypeFor[Event]().Size()), int(reflect.TypeFor[[2]string]().Size())
	limited := &io.LimitedReader{R: r, N: maxSize + 1}
	lines := bufio.NewReader(limited)
	first, err := readLine(lines, nil)
	if err == io.EOF {
		return nil, errors.New("not an events file: it has no header line")
	}
	if err != nil {
		return nil, err
	}
	rec := new(Record)
	if err := json.Unmarshal(first, &rec.Header); err != nil || !strings.HasPrefix(rec.Header.Schema, "dist.events/") {
		return nil, fmt.Errorf("not an events file: its first line does not declare schema %s", Schema)
	}
	if rec.Header.Schema != Schema {
		return nil, fmt.Errorf("the file has schema %.40q, but this version reads %s: use the version that wrote it", rec.Header.Schema, Schema)
	}
	for line, held := first, 0; err == nil; {
		if line, err = readLine(lines, line[:0]); err != nil && err != io.EOF {
			return nil, err
		}
		var e Event
		switch {
		case len(bytes.TrimSuffix(line, []byte("\n"))) == 0:
		case json.Unmarshal(line, &e) != nil:
			if err == nil {
				rec.Bad++
			}
		case slices.Contains(Kinds, e.Kind):
			rec.Events = append(rec.Events, e)
			held += eventSize + len(line) + itemSize*(len(e.Nodes)+len(e.Addrs)+len(e.Pairs)+len(e.Cuts))
		}
		if limited.N == 0 || held > maxHeld {
			return nil, fmt.Errorf("too large for an events file, which has at most %d MiB: read a part of it, with its first line", MaxBytes>>20)
		}
	}
	slices.SortStableFunc(rec.Events, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
	return rec, nil
}

// readLine appends the next line to an empty buffer, without the unused room before it and without
// what is beyond maxReadLine. The error is io.EOF if no newline ends it.
func readLine(r *bufio.Reader, line []byte) ([]byte, error) {
	for {
		part, err := r.ReadSlice('\n')
		if len(line) == 0 {
			part = bytes.TrimLeft(part, "\x00")
		}
		line = append(line, part[:min(len(part), maxReadLine-len(line))]...)
		if err != bufio.ErrBufferFull {
			return line, err
		}
	}
}
