// Package antithesis collects the assertions of programs that use an SDK of Antithesis. Outside that
// platform, the SDK appends a line of JSON to the file named by [Env] when an assertion first holds, and
// when it first does not.
package antithesis

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"sync"
)

// Env names the file that the SDK writes.
const Env = "ANTITHESIS_SDK_LOCAL_OUTPUT"

// An Assertion is one evaluation of an assertion, or its entry in the catalog that instrumented programs
// write when they start.
type Assertion struct {
	Node      string          `json:"-"`
	Type      string          `json:"assert_type"`  // always, sometimes or reachability
	Function  string          `json:"display_type"` // Always, Unreachable, …
	Message   string          `json:"message"`
	Hit       bool            `json:"hit"` // false in the catalog
	MustHit   bool            `json:"must_hit"`
	Condition bool            `json:"condition"`
	Details   json.RawMessage `json:"details"`
	Location  struct {
		File string `json:"file"`
		Line int    `json:"begin_line"`
	} `json:"location"`
}

// Broken reports whether an Always or AlwaysOrUnreachable was false, or an Unreachable was reached.
// Assertions without a place are the SDK's own, about how the program was built for the platform.
func (a *Assertion) Broken() bool {
	return a.Hit && a.Location.File != "" && (a.Type == "always" && !a.Condition || a.Type == "reachability" && !a.MustHit)
}

// Sometimes reports whether a is a Sometimes or a Reachable, and whether it has held.
func (a *Assertion) Sometimes() (is, held bool) {
	reachable := a.Type == "reachability" && a.MustHit
	return a.Type == "sometimes" || reachable, a.Hit && (a.Condition || reachable)
}

// String returns the message and the place: `"a leader was deposed" (raft.go:12)`.
func (a *Assertion) String() string {
	return fmt.Sprintf("%q (%s:%d)", a.Message, filepath.Base(a.Location.File), a.Location.Line)
}

// Failure is the message for a broken assertion.
func (a *Assertion) Failure() string {
	text := fmt.Sprintf("%s: the assertion %s(%q) failed at %s:%d", a.Node, cmp.Or(a.Function, a.Type), a.Message, a.Location.File, a.Location.Line)
	if details := string(a.Details); details != "" && details != "null" && details != "{}" {
		text += fmt.Sprintf("\n  details: %.1000s", details)
	}
	return text
}

// parse returns the assertions among the lines of r. It skips the SDK's other messages, and a line that
// a kill has torn.
func parse(r io.Reader, node string) (all []Assertion, err error) {
	for lines := bufio.NewReader(r); err == nil; {
		var line []byte
		var message struct {
			Assertion *Assertion `json:"antithesis_assert"`
		}
		if line, err = lines.ReadBytes('\n'); json.Unmarshal(line, &message) == nil && message.Assertion != nil {
			message.Assertion.Node = node
			all = append(all, *message.Assertion)
		}
	}
	if err == io.EOF {
		err = nil
	}
	return all, err
}

// Outputs are the files of a cluster's processes. Each process has its own, because older SDKs truncate the
// file when they start. They are held open, so they can be read after the cluster's directory is gone. The
// zero value is ready, and safe for concurrent use.
type Outputs struct {
	mu     sync.Mutex
	files  []output
	closed bool
}

type output struct {
	*os.File
	node string
}

// Add creates the file for a process of a node in dir, which must not be on a disk that has faults. It
// returns the file's name, or "" after Close.
func (o *Outputs) Add(dir, node string) (string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return "", nil
	}
	f, err := os.CreateTemp(dir, node+".assertions-")
	if err != nil {
		return "", err
	}
	o.files = append(o.files, output{f, node})
	return f.Name(), f.Chmod(0o622) // the node may run as another user
}

// Read returns what all processes have written so far.
func (o *Outputs) Read() (all []Assertion, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range o.files {
		some, failed := parse(io.NewSectionReader(f, 0, math.MaxInt64), f.node)
		all, err = append(all, some...), errors.Join(err, failed)
	}
	return all, err
}

// Close removes the files.
func (o *Outputs) Close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range o.files {
		f.Close()
		os.Remove(f.Name())
	}
	o.files, o.closed = nil, true
}
