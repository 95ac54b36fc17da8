package antithesis

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A Collector hands out the names of files for the SDK, but does not create the files: a process without the SDK costs a few
// failed lookups.
//
// Before v0.8.0 the SDK truncates its file when a process starts, and then writes from the beginning, over what a parent or a
// sibling has written. So a file is renamed as soon as it has been opened. Its process keeps writing there, and the next process
// creates a new file.
//
// A Collector and its outputs are safe for concurrent use.
type Collector struct {
	root  func() (string, error)
	watch bool

	mu      sync.Mutex
	dir     string // "" until it is needed
	watcher *watcher
	closed  bool
	outputs map[string]*Output // by the base of their path
	count   int
}

// NewCollector returns a Collector whose files go below root, which must not be on a disk with faults. With watch, on Linux, it
// learns at once that a file has been opened. Watching costs a goroutine until Close, and makes Close take milliseconds.
func NewCollector(root func() (string, error), watch bool) *Collector {
	return &Collector{root: root, watch: watch, outputs: make(map[string]*Output)}
}

// Close stops watching. Any remaining files are removed with the root.
func (c *Collector) Close() {
	c.mu.Lock()
	w, dir := c.watcher, c.dir
	c.watcher, c.closed = nil, true
	c.mu.Unlock()
	w.close()
	os.Remove(dir) // unlike the removal of a tree, this works without a free file descriptor
}

// prepare creates the directory. c.mu is held.
func (c *Collector) prepare() error {
	if c.dir != "" {
		return nil
	}
	root, err := c.root()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(root, "assertions-")
	if err != nil {
		return err
	}
	if c.dir = dir; c.watch && !c.closed {
		c.watcher = watch(c)
	}
	return nil
}

// AdmitOthers lets processes of other users create their files. Call it after Path. They cannot list the root, and so have to be
// told the directory's name.
func (o *Output) AdmitOthers() {
	o.c.mu.Lock()
	defer o.c.mu.Unlock()
	if o.path != "" {
		o.err = cmp.Or(o.err, os.Chmod(o.c.dir, 0o733|fs.ModeSticky))
	}
}

// An Output collects the assertions of some processes and their descendants. A nil Output is empty.
type Output struct {
	c    *Collector
	path string // "" until Env

	// These are guarded by the collector's mutex.
	files   []*file
	fetched file // see Add
	fresh   []Assertion
	broken  bool
	opens   int   // how often the file that is now at path has been opened
	shared  bool  // two processes may have had the same file
	empties bool  // an SDK has been seen that may truncate its file
	warned  bool  // Take has warned about shared and empties
	err     error // why something could not be read
}

type file struct {
	name     string
	size     int64
	modified time.Time
	seen     map[string]bool // by line: an offset means nothing in a file that may be truncated
}

// Output returns a new Output.
func (c *Collector) Output() *Output { return &Output{c: c} }

// Env returns an environment in which the SDK writes to o. If that cannot be arranged, Take says so.
func (o *Output) Env(env []string) []string {
	if path := o.Path(); path != "" {
		return With(env, path)
	}
	return env
}

// With returns a copy of an environment in which the SDK writes to a file.
func With(env []string, file string) []string {
	env = slices.DeleteFunc(slices.Clone(env), func(v string) bool { return strings.HasPrefix(v, Env+"=") })
	return append(env, Env+"="+file)
}

// Path returns the value for [Env]; "" if there is none, and Take says why.
func (o *Output) Path() string {
	c := o.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if o.path != "" {
		return o.path
	}
	if o.err = c.prepare(); o.err != nil {
		return ""
	}
	c.count++
	name := strconv.Itoa(c.count)
	o.path, c.outputs[name] = filepath.Join(c.dir, name), o
	return o.path
}

// Claim renames the file of a process that has started, so that later processes do not open it, even if the watcher is late or
// absent.
func (o *Output) Claim() {
	o.c.mu.Lock()
	defer o.c.mu.Unlock()
	o.c.watcher.drain()
	o.claim()
}

// ClaimOwn is like Claim, for a process of this binary that has only run its init functions. If that process has created a file,
// the binary links the SDK, and watching is worth its cost from now on.
func (o *Output) ClaimOwn() {
	c := o.c
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watcher.drain()
	if _, err := os.Lstat(o.path); err != nil {
		return
	}
	if linked.Store(true); c.watcher == nil && !c.closed {
		c.watcher = watch(c)
	}
	o.claim()
}

// claim moves the file at o.path, if there is one, out of the way of later processes. c.mu is held.
func (o *Output) claim() {
	if o.path == "" {
		return
	}
	if _, err := os.Lstat(o.path); err != nil {
		return
	}
	name := o.path + "." + strconv.Itoa(len(o.files))
	if err := os.Rename(o.path, name); err != nil {
		o.err = err
		return
	}
	o.files = append(o.files, &file{name: name, size: -1})
	o.shared = o.shared || o.c.watcher == nil // without a watcher, the file's opens were not counted
}

// read brings o up to date. c.mu is held.
func (o *Output) read() {
	o.c.watcher.drain()
	o.claim()
	for _, f := range o.files {
		info, err := os.Stat(f.name)
		if err == nil && (info.Size() != f.size || !info.ModTime().Equal(f.modified)) {
			f.size, f.modified = info.Size(), info.ModTime()
			var data []byte
			data, err = os.ReadFile(f.name)
			o.add(f, data)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			o.err = err
		}
	}
}

func (o *Output) add(f *file, data []byte) {
	if f.seen == nil {
		f.seen = make(map[string]bool)
	}
	text := string(data)
	o.empties = o.empties || text != "" && !appends(text)
	for line := range strings.SplitSeq(text, "\n") {
		if f.seen[line] {
			continue
		}
		if a := parse(line); a != nil {
			f.seen[strings.Clone(line)] = true
			o.fresh, o.broken = append(o.fresh, *a), o.broken || a.Broken()
		}
	}
}

// Add adds the contents of a file that is on another machine, or the error from reading it. Lines that an earlier call has added
// since the last Renew are skipped.
func (o *Output) Add(data []byte, err error) {
	o.c.mu.Lock()
	defer o.c.mu.Unlock()
	if o.add(&o.fetched, data); err != nil {
		o.err = err
	}
}

// Broken reports whether an assertion has been broken since Renew. The SDK reports each assertion only once, so such a process
// must not serve another test.
func (o *Output) Broken() bool {
	if o == nil {
		return false
	}
	o.c.mu.Lock()
	defer o.c.mu.Unlock()
	o.read()
	return o.broken
}

// Renew prepares for a process that replaces the earlier processes.
func (o *Output) Renew() {
	o.c.mu.Lock()
	defer o.c.mu.Unlock()
	o.read()
	o.broken, o.fetched = false, file{}
}

// Take returns what has been asserted since the last call. The error says why some assertions may be missing.
func (o *Output) Take() (fresh []Assertion, err error) {
	if o == nil {
		return nil, nil
	}
	o.c.mu.Lock()
	defer o.c.mu.Unlock()
	o.read()
	fresh, err, o.fresh, o.err = o.fresh, o.err, nil, nil
	if err != nil {
		return fresh, fmt.Errorf("cannot collect the assertions of Antithesis' SDK: %w", err)
	}
	if o.shared && o.empties && !o.warned {
		o.warned = true
		err = errors.New("assertions may have been lost: several processes may have had the same file, which this release of Antithesis' SDK empties at each start: use the Go SDK v0.8.0 or later")
	}
	return fresh, err
}

// Close removes the files.
func (o *Output) Close() {
	if o == nil {
		return
	}
	o.c.mu.Lock()
	defer o.c.mu.Unlock()
	delete(o.c.outputs, filepath.Base(o.path))
	for _, f := range o.files {
		os.Remove(f.name)
	}
	o.files = nil
}
