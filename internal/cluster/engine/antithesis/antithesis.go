// Package antithesis collects the assertions of programs that use an Antithesis SDK. Outside that platform, the SDK
// appends a line of JSON to the file named by [Env] when an assertion first holds, and when it first fails.
package antithesis

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
)

// Env names the file that the SDK writes.
const Env = "ANTITHESIS_SDK_LOCAL_OUTPUT"

// An Assertion is one evaluation of an assertion, or its entry in the catalog that instrumented programs
// write when they start.
type Assertion struct {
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

// Broken reports whether an Always or AlwaysOrUnreachable was false, or an Unreachable was reached. Assertions without a location
// are the SDK's own, about how the program was built for the platform.
func (a *Assertion) Broken() bool {
	return a.Hit && a.Location.File != "" && (a.Type == "always" && !a.Condition || a.Type == "reachability" && !a.MustHit)
}

// Sometimes reports whether a is a Sometimes or a Reachable, and whether it has held.
func (a *Assertion) Sometimes() (is, held bool) {
	reachable := a.Type == "reachability" && a.MustHit
	return a.Type == "sometimes" || reachable, a.Hit && (a.Condition || reachable)
}

// String returns the message and the location: `"a leader was deposed" (raft.go:12)`.
func (a *Assertion) String() string {
	return fmt.Sprintf("%q (%s:%d)", a.Message, filepath.Base(a.Location.File), a.Location.Line)
}

// Failure returns the message for a broken assertion.
func (a *Assertion) Failure() string {
	return fmt.Sprintf("the assertion %s(%q) failed at %s:%d", cmp.Or(a.Function, a.Type), a.Message, a.Location.File, a.Location.Line)
}

// Evidence returns a line with the details, if there are any.
func (a *Assertion) Evidence() []string {
	if details := string(a.Details); details != "" && details != "null" && details != "{}" {
		return []string{fmt.Sprintf("details: %.1000s", details)}
	}
	return nil
}

// parse returns the assertion in a line; nil for the SDK's other messages, and for an assertion that a kill has cut short. The
// assertion may follow the remains of another message, or the hole in a file that was emptied.
func parse(line string) *Assertion {
	const begin = `{"antithesis_assert"`
	for i := strings.Index(line, begin); i >= 0; i = strings.Index(line, begin) {
		var message struct {
			Assertion *Assertion `json:"antithesis_assert"`
		}
		if json.Unmarshal([]byte(line[i:]), &message) == nil {
			return message.Assertion
		}
		line = line[i+len(begin):]
	}
	return nil
}

// appends reports whether a file begins with the greeting of an SDK that is known not to truncate the file.
func appends(text string) bool {
	var greeting struct {
		SDK struct {
			Language struct{ Name string }
			Version  string `json:"sdk_version"`
		} `json:"antithesis_sdk"`
	}
	line, _, _ := strings.Cut(text, "\n")
	json.Unmarshal([]byte(line), &greeting) // anything else has no version
	var major, minor int
	fmt.Sscanf(greeting.SDK.Version, "%d.%d", &major, &minor)
	return greeting.SDK.Language.Name == "Go" && (major > 0 || minor >= 8)
}

var linked atomic.Bool

// Linked reports whether this binary is known to have the SDK; see [Output.ClaimOwn]. The build
// information of a test binary lists no modules.
func Linked() bool { return linked.Load() }
