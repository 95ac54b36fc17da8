package needs

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/requirement"
)

// The names of the words.
const (
	WordNodes    = "nodes"
	WordMin      = "min"
	WordProgram  = "program"
	WordPorts    = "ports"
	WordLate     = "late"
	WordEmbedded = "embedded"
	WordGroup    = "group"
	WordReuse    = "reuse"
	WordShared   = "shared"
	WordOptional = "optional"
	WordTimeout  = "timeout"
	WordSimulate = "simulate"

	WordSimulateOnly = "simulate=only"
	WordLateNodes    = "late=" // with a number
)

// A Word is one word of a directive. The field of [requirement.Requirement] that it sets, and
// the option of package dist if there is one, are spelled the same way.
type Word struct {
	Name  string
	Shape string // how a directive has it
	Doc   string // what it means, in plain text; the first sentence is a summary
	field func(*requirement.Requirement) any
	check func(value any) error // nil if every value is right
}

// Words are all words, in canonical order. What treats words alike goes through
// this table, so that a new one is an entry here.
var Words = []Word{
	{WordNodes, "nodes=N",
		"The number of nodes. The test gets exactly this many, from 1 to 4096, unless it sets min. The default is default_nodes in [cluster] of distributed.toml, which is 2.",
		func(r *requirement.Requirement) any { return &r.Nodes }, func(v any) error { return CheckSize(WordNodes, v.(int)) }},
	{WordMin, "min=N",
		"Accept as few as N nodes. This applies if the configured limits or the machine do not allow more.",
		func(r *requirement.Requirement) any { return &r.Min }, func(v any) error { return CheckSize(WordMin, v.(int)) }},
	{WordProgram, "program=NAME",
		"Run a server instead of the test binary. [program.NAME] in distributed.toml defines it.",
		func(r *requirement.Requirement) any { return &r.Program }, func(v any) error { return CheckProgram(v.(string)) }},
	{WordPorts, "ports=NAME,NAME",
		"Give each node an address for each named port. Programs declare their ports in distributed.toml instead.",
		func(r *requirement.Requirement) any { return &r.Ports }, func(v any) error { return CheckPorts(v.([]string)...) }},
	{WordLate, "late",
		"Do not start this group's nodes with the others. They wait for Start. At least one group must not be late.",
		func(r *requirement.Requirement) any { return &r.Late }, nil},
	{WordLateNodes, "late=N",
		"Do not start the last N nodes with the others. They have names and addresses, and wait for Start.",
		func(r *requirement.Requirement) any { return &r.LateNodes }, func(v any) error { return CheckSize(WordLate, v.(int)) }},
	{WordEmbedded, "embedded",
		"Make the nodes objects in the test's process, which dist.Embed starts. For a test with faults, this implies simulate. Where it cannot be simulated, it runs until its first fault, and is then skipped.",
		func(r *requirement.Requirement) any { return &r.Embedded }, nil},
	{WordGroup, "group=NAME",
		"Declare one of several groups of nodes. Write one directive for each group, with its own nodes=N. A group that runs a program is named after it by default.",
		func(*requirement.Requirement) any { return new(string) }, func(v any) error { return CheckGroup(v.(string)) }}, // see Group
	{WordReuse, "reuse",
		"Reuse nodes from earlier tests if they are verifiably clean. Later tests may reuse this test's nodes too. Tests with network or disk faults get new nodes.",
		func(r *requirement.Requirement) any { return &r.Reuse }, nil},
	{WordShared, "shared",
		"Share the cluster with other tests, which cannot inject faults. They share its data and what it serves. Tests use a program's nodes at the same time, and those of the test binary in turn.",
		func(r *requirement.Requirement) any { return &r.Shared }, nil},
	{WordOptional, "optional",
		"Skip the test if no cluster is available. A container that cannot be pulled, built or started still fails it.",
		func(r *requirement.Requirement) any { return &r.Optional }, nil},
	{WordTimeout, "timeout=DURATION",
		"How long to wait for the cluster. The value is a Go duration, such as 30s or 1m30s.",
		func(r *requirement.Requirement) any { return &r.Timeout }, func(v any) error { return CheckTimeout(v.(time.Duration)) }},
	{WordSimulate, "simulate",
		"Simulate the test, or the trials of its explore.Run. It runs deterministically, in virtual time. Programs must be built from Go packages.",
		func(r *requirement.Requirement) any { return &r.Simulate }, nil},
	{WordSimulateOnly, "simulate=only",
		"Simulate the test, and never run it on real processes. It is skipped where it cannot be simulated, and with DIST_SIMULATE=off.",
		func(r *requirement.Requirement) any { return &r.SimulateOnly }, nil},
}

// OfNodes reports whether w is about nodes: where there are groups, each says it for itself.
func (w Word) OfNodes() bool {
	return slices.Contains([]string{WordNodes, WordMin, WordProgram, WordPorts, WordLate, WordLateNodes, WordEmbedded, WordGroup}, w.Name)
}

// Lookup finds the word of a name.
func Lookup(name string) (Word, bool) {
	i := slices.IndexFunc(Words, func(w Word) bool { return w.Name == name })
	if i < 0 {
		return Word{}, false
	}
	return Words[i], true
}

// Cut splits a word of a directive, such as nodes=3, into its name and its value. The = of simulate=only and of late=N is a part of the
// name.
func Cut(text string) (name, value string, hasValue bool) {
	if value, ok := strings.CutPrefix(text, WordLateNodes); ok {
		return WordLateNodes, value, true
	}
	if text == WordSimulateOnly {
		return text, "", false
	}
	return strings.Cut(text, "=")
}

// Value is what r names for w: an int, a string, a []string, true or a
// [time.Duration]; nil if r names nothing.
func (w Word) Value(r *requirement.Requirement) any {
	switch v := w.field(r).(type) {
	case *int:
		if *v != 0 {
			return *v
		}
	case *string:
		if *v != "" {
			return *v
		}
	case *[]string:
		if len(*v) > 0 {
			return *v
		}
	case *bool:
		if *v {
			return true
		}
	case *time.Duration:
		if *v != 0 {
			return *v
		}
	}
	return nil
}

// Set makes r name v for w, which is a Value. With nil r names nothing.
func (w Word) Set(r *requirement.Requirement, v any) {
	switch field := w.field(r).(type) {
	case *int:
		*field, _ = v.(int)
	case *string:
		*field, _ = v.(string)
	case *[]string:
		*field, _ = v.([]string)
	case *bool:
		*field, _ = v.(bool)
	case *time.Duration:
		*field, _ = v.(time.Duration)
	}
}

// key returns what a directive has before the = of w's value.
func (w Word) key() string { return strings.TrimSuffix(w.Name, "=") }

// Field returns the name of the field of [requirement.Requirement] that w sets.
func (w Word) Field() (field string) {
	if w.Name == WordLateNodes {
		return "LateNodes"
	}
	for part := range strings.SplitSeq(w.Name, "=") {
		field += strings.ToUpper(part[:1]) + part[1:]
	}
	return field
}

// HasValue reports whether a directive gives w a value, as in nodes=3.
func (w Word) HasValue() bool { return w.Name != w.Shape }

// Read makes r name what a directive says: value is what follows the = after the
// word's name. The error tells what is wrong with value; r may have been changed.
func (w Word) Read(r *requirement.Requirement, value string) (err error) {
	var v any
	switch w.field(r).(type) {
	case *int:
		v, err = w.readSize(value)
	case *string:
		v = value
	case *[]string:
		v = strings.Split(value, ",")
	case *bool:
		v = true
	case *time.Duration:
		v, err = w.readTimeout(value)
	}
	if err == nil && w.check != nil {
		err = w.check(v)
	}
	w.Set(r, v)
	return err
}

func (w Word) readSize(v string) (int, error) {
	switch {
	case v == "":
		return 0, fmt.Errorf("%s= has no number", w.key())
	case v[0] == '+' || v[0] == '-':
		return 0, fmt.Errorf("%s=%s: a size has no sign", w.key(), v)
	case strings.TrimLeft(v, "0123456789") != "":
		return 0, fmt.Errorf("%s=%s: a size is a decimal number", w.key(), v)
	case v[0] == '0' && len(v) > 1:
		return 0, fmt.Errorf("%s=%s: a size has no leading zero", w.key(), v)
	}
	n, err := strconv.Atoi(v)
	if err != nil { // out of range: digits it is
		return 0, fmt.Errorf("%s=%s: a cluster has at most %d nodes", w.key(), v, MaxNodes)
	}
	return n, nil
}

func (w Word) readTimeout(v string) (time.Duration, error) {
	if v == "" {
		return 0, errors.New("timeout= has no duration")
	}
	if v[0] == '+' || v[0] == '-' {
		return 0, fmt.Errorf("timeout=%s: a timeout has no sign", v)
	}
	d, err := time.ParseDuration(v)
	if err != nil {
		return 0, fmt.Errorf("timeout=%s: a timeout is a duration such as 30s or 1m30s", v)
	}
	return d, nil
}

// text is a value as a directive says it, "nodes=3"; "" for nil.
func (w Word) text(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case bool:
		return w.Name
	case []string:
		return w.Name + "=" + strings.Join(v, ",")
	case time.Duration:
		return w.Name + "=" + formatTimeout(v)
	default:
		return fmt.Sprint(w.key(), "=", v)
	}
}

// Same reports whether a and b name the same for w, ports in any order.
func (w Word) Same(a, b *requirement.Requirement) bool {
	sorted := func(v any) any {
		if ports, ok := v.([]string); ok {
			return slices.Sorted(slices.Values(ports))
		}
		return v
	}
	return w.text(sorted(w.Value(a))) == w.text(sorted(w.Value(b)))
}

// Format returns r as the words of a directive, in canonical order:
//
//	nodes=3 min=2 program=etcd ports=client,peer reuse shared optional timeout=30s simulate
//
// What r does not name is left out; the zero Requirement is "". With groups, there are
// as many directives, and "; " between them.
func Format(r requirement.Requirement) string { return strings.Join(directives(r), "; ") }

// Comments returns r as the comments above a test: "//dist:nodes=3".
func Comments(r requirement.Requirement) string {
	return "//dist:" + strings.Join(directives(r), " //dist:")
}

func directives(r requirement.Requirement) []string {
	if len(r.Groups) > 0 {
		return groupDirectives(r)
	}
	return []string{words(r, "")}
}

// words returns one directive, for a group or for none.
func words(r requirement.Requirement, group string) string {
	var words []string
	for _, w := range Words {
		if v := w.Value(&r); v != nil {
			words = append(words, w.text(v))
		}
		if w.Name == WordGroup && group != "" {
			words = append(words, WordGroup+"="+group)
		}
	}
	return strings.Join(words, " ")
}

// formatTimeout is d.String without the zero units at its end: 2m, not 2m0s.
func formatTimeout(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// Equal reports whether r and o name the same, ports in the same order.
func Equal(r requirement.Requirement, o requirement.Requirement) bool {
	return words(r, "") == words(o, "") && slices.EqualFunc(r.Groups, o.Groups, func(a, b requirement.Group) bool {
		return a.Name == b.Name && Equal(Part(a), Part(b))
	})
}
