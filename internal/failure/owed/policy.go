package owed

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/text/inert"
)

// A Policy says what the user makes of gaps. Under the zero Policy all are printed, and none fails.
type Policy struct {
	Strict bool     // gaps fail, except advisory ones
	All    bool     // advisory gaps fail too
	Accept []string // each is KIND or KIND:SUBJECT, optionally followed by @TEST
}

// PolicyOf returns the policy that a configuration sets.
func PolicyOf(c *config.Config) Policy {
	return Policy{Strict: c.Strict, All: c.StrictAll, Accept: c.AcceptGaps}
}

// StrictFailure explains why a gap has failed a test or a command.
const StrictFailure = "DIST_STRICT, or strict in distributed.toml, allows no gaps: close each one, or add its name from the brackets to accept_gaps"

// An Account has a test's unmet items as lines, which are safe to print.
type Account struct {
	Unchecked []string // "not checked: …"; they fail the test
	Gaps      []string // "not covered: …"; they fail it if GapsFail is set
	Accepted  []string // "accepted gap: …"
	GapsFail  bool     // the policy does not allow some of the Gaps
}

// Settle accounts for the items of a test. test may be "" where the context names it.
func (p Policy) Settle(test string, l List) Account {
	var unchecked, gaps, accepted List
	for _, item := range l.Unmet() {
		switch {
		case kindOf(item).Required:
			unchecked = append(unchecked, item)
		case p.accepts(test, item):
			accepted = append(accepted, item)
		default:
			gaps = append(gaps, item)
		}
	}
	if test != "" {
		test += ": "
	}
	a := Account{
		Unchecked: unchecked.lines("not checked: " + test),
		Gaps:      gaps.lines("not covered: " + test),
		Accepted:  accepted.lines("accepted gap: " + test),
		GapsFail:  slices.ContainsFunc(gaps, p.forbids),
	}
	if mistakes := p.Mistakes(); mistakes != nil && gaps != nil {
		a.Gaps[0] += " (" + mistakes[0] + ")"
	}
	return a
}

// Mistakes returns a line for each entry of Accept that can accept nothing.
func (p Policy) Mistakes() (lines []string) {
	for _, entry := range p.Accept {
		if isMistyped(entry) {
			lines = append(lines, inert.Line(fmt.Sprintf(`%.80q in accept_gaps or DIST_ACCEPT_GAPS names no gap; write a list such as ["idle", "fault:cut"]`, entry)))
		}
	}
	return lines
}

// forbids reports whether a gap that is not accepted fails its test.
func (p Policy) forbids(gap Item) bool { return p.All || p.Strict && !kindOf(gap).Advisory }

// isMistyped reports whether an entry of Accept has no kind of gap, or is several entries joined by commas.
func isMistyped(entry string) bool {
	_, rest, _ := strings.Cut(entry, ",") // a subject may have commas too
	next, _, _ := strings.Cut(rest, ",")
	return !hasGapKind(entry) || hasGapKind(strings.TrimSpace(next))
}

func hasGapKind(entry string) bool {
	name, _, _ := strings.Cut(entry, "@")
	kind, _, _ := strings.Cut(name, ":")
	return !kindOf(Item{Kind: kind}).Required
}

// accepts reports whether an entry of Accept names the item, for all tests, for this one, or for one of its parents.
func (p Policy) accepts(test string, item Item) bool {
	for _, entry := range p.Accept {
		for _, name := range []string{item.Kind, item.Name()} {
			parent, limited := strings.CutPrefix(entry, name+"@")
			coversTest := limited && strings.HasPrefix(test+"/", parent+"/")
			if entry == name || coversTest {
				return true
			}
		}
	}
	return false
}

// Limits of a line. A reason may quote a server's error.
const (
	maxSubjects = 8
	maxWhy      = 400 // characters
)

// lines returns a line for each kind and reason.
func (l List) lines(prefix string) (lines []string) {
	var order []Item
	groups := make(map[Item]List)
	for _, item := range l {
		key := Item{Kind: item.Kind, Why: item.Why}
		if groups[key] == nil {
			order = append(order, key)
		}
		groups[key] = append(groups[key], item)
	}
	for _, key := range order {
		lines = append(lines, inert.Line(prefix+groups[key].line()))
	}
	return lines
}

// line describes items that have the same kind and reason.
func (l List) line() string {
	var subjects, names []string
	for _, item := range l[:min(len(l), maxSubjects)] {
		subjects, names = append(subjects, item.Subject), append(names, item.Name())
	}
	if len(l) > maxSubjects {
		subjects, names = append(subjects, fmt.Sprintf("and %d more", len(l)-maxSubjects)), []string{l[0].Kind}
	}
	kind := kindOf(l[0])
	text := fmt.Sprintf("%.*s; %s", maxWhy, strings.Join(strings.Fields(l[0].Why), " "), kind.Remedy)
	if !slices.Equal(subjects, []string{""}) {
		text = strings.Join(subjects, ", ") + ": " + text
	}
	if !kind.Required {
		text += " [" + strings.Join(names, ", ") + "]"
	}
	return text
}
