package events

import (
	"crypto/rand"
	"encoding/base32"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"
)

// MaxBytes is how large a file becomes.
const MaxBytes = 32 << 20

// maxEarly is how many bytes are kept while there is no file.
const maxEarly = 4 << 20

// A Recorder writes events to a file, and before it has one keeps them. A nil
// Recorder records nothing. It is safe for concurrent use.
type Recorder struct {
	start time.Time

	mu      sync.Mutex
	latest  time.Duration // of the times of all events
	ids     uint64
	names   Addresses
	event   Event    // the one that is being recorded
	line    *line    // of the latest
	early   []byte   // lines from before there was a file
	file    *os.File // nil: there is none yet, or no more
	name    string
	layout  layout
	dropped int           // events, so far
	missing time.Duration // since when there have been some
	until   time.Duration // when the last of them was to be written
	closed  bool          // nothing is recorded any more
	err     error         // why the file has ended early
}

// New returns a Recorder of a run that begins now. h says what of: all but the
// fields that this process has itself.
func New(h Header) *Recorder { return newRecorder(h, MaxBytes) }

// IsSimulated says that this process runs in a simulation, which sets it.
var IsSimulated bool

func newRecorder(h Header, most int64) *Recorder {
	r := &Recorder{start: time.Now(), layout: newLayout(most), line: newLine(), names: make(Addresses)}
	h.Schema, h.Start, h.PID = Schema, r.start, os.Getpid()
	h.Go, h.OS, h.Arch, h.CPUs = runtime.Version(), runtime.GOOS, runtime.GOARCH, runtime.NumCPU()
	h.Simulated = IsSimulated
	if h.Run == "" {
		h.Run = newID()
	}
	h.Args = h.Args[:min(len(h.Args), maxMany)]
	r.line.any("", h)
	r.early = append(make([]byte, 0, 8<<10), r.line.String()+"\n"...)
	return r
}

func newID() string {
	var b [5]byte
	rand.Read(b[:])
	return strings.ToLower(base32.StdEncoding.EncodeToString(b[:]))
}

// Since is when a time was, as events have it.
func (r *Recorder) Since(t time.Time) time.Duration {
	if r == nil {
		return 0
	}
	return t.Sub(r.start)
}

// Now is the time, as events have it.
func (r *Recorder) Now() time.Duration {
	if r == nil {
		return 0
	}
	return time.Since(r.start)
}

// ID returns a number that no other event has.
func (r *Recorder) ID() uint64 {
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ids++
	return r.ids
}

// Add records an event. One without At is of now. When Add returns, the event is
// in the file, if there is one, and outlives this process.
func (r *Recorder) Add(e Event) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.add(e)
}

// NameAddresses is [Addresses.Replace] for the nodes that have been started so far.
func (r *Recorder) NameAddresses(text string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.names.Replace(text)
}

// add makes a line of an event and puts it where lines are. r.mu is held.
func (r *Recorder) add(e Event) {
	if r.closed {
		return
	}
	if e.At <= 0 { // or of the fake clock of testing/synctest, which began long before
		e.At = max(time.Since(r.start), r.latest, 1)
	}
	r.latest = max(r.latest, e.At)
	r.names.Learn(&e)
	e.mask()
	r.event = e.cut()
	switch line := r.line.event(&r.event); {
	case r.file != nil:
		r.write(line, e.Kind.frequent())
	case len(r.early)+len(line) <= maxEarly:
		r.early = append(r.early, line...)
	default:
		now := time.Since(r.start)
		r.drop(1, now, now)
	}
}

// fail ends the recording: a test never fails for it.
func (r *Recorder) fail(err error) {
	r.err = fmt.Errorf("record events: %w", err)
	r.end()
}

func (r *Recorder) end() error {
	r.closed, r.early = true, nil
	if r.file == nil {
		return nil
	}
	err := r.file.Close()
	r.file = nil
	return err
}

// Open has what is recorded, from the beginning on, written to a new file. Its
// error also is Err's, and nothing is recorded any more.
func (r *Recorder) Open(name string) error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || r.file != nil {
		return r.err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		r.fail(err)
		return r.err
	}
	r.file, r.name = f, name
	r.write(r.early, true)
	r.early = nil
	if r.dropped > 0 {
		r.addDropped("those before there was a file")
	}
	return r.err
}

// File is the file's name; "" as long as there is none.
func (r *Recorder) File() string {
	if r == nil {
		return ""
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.name
}

// Err is why nothing is recorded any more, before Close: the disk is full.
func (r *Recorder) Err() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// Close ends the recording. The file stays.
func (r *Recorder) Close() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return r.err
	}
	err := r.end()
	if err == nil && r.layout.gaps() {
		err = pack(r.name)
	}
	return err
}
