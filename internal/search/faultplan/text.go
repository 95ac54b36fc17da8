package faultplan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/fault/preempt/sitename"
	"github.com/distkit/dist/internal/text/plural"
)

// FewSites is how many sites of a step are worth naming.
const FewSites = 2

// String describes the step in one line: "after 17 operations: power off all nodes, for 36ms".
func (s Step) String() string {
	switch {
	case s.Kind == Wait:
		return s.when() + ": let " + s.For.String() + " pass"
	case s.IsOnMessages() && slices.Contains(s.Nodes, All):
		return s.when() + ": " + fault.MessageFate(s.Kind, s.Args)
	case s.IsOnMessages():
		return s.when() + ": at " + join(s.Nodes) + ", " + fault.MessageFate(s.Kind, s.Args)
	}
	text := s.when() + ": " + s.what()
	if details := s.details(); details != nil {
		text += " (" + strings.Join(details, ", ") + ")"
	}
	if lasts := s.lasts(); lasts != "" {
		text += ", " + lasts
	}
	return text
}

// Text is like String, for the step at an index of its plan. The first step has no earlier step to wait for.
func (s Step) Text(index int) string {
	if index == 0 {
		s.With, s.Then, s.Healed = false, false, false
	}
	return s.String()
}

func (s Step) when() string {
	var parts []string
	if s.At > 0 {
		parts = append(parts, "at "+s.At.String())
	}
	switch {
	case s.Healed:
		parts = append(parts, "once earlier faults have healed")
	case s.Then:
		parts = append(parts, "then")
	case s.With:
		parts = append(parts, "at the same time")
	}
	switch wait := length(s.On.Answers, s.After); {
	case s.On.New != "":
		parts = append(parts, strings.TrimSpace(wait+" after the next "+s.On.New+" change"))
	case wait != "":
		parts = append(parts, "after "+wait)
	}
	switch when := strings.Join(parts, ", "); {
	case !s.Throughout:
		return cmp.Or(when, "at 0s")
	case when != "":
		return when + " or later"
	}
	return "at any time"
}

// verbs has the phrase that precedes the targets, for the kinds whose name is not a suitable verb.
var verbs = map[string]string{
	fault.KillAt:     "kill",
	fault.PowerOff:   "power off",
	fault.PowerOffAt: "power off",
	fault.Failpoint:  "set a failpoint on",
	fault.FlipBits:   "corrupt a file of",
	fault.Truncate:   "truncate a file of",
	fault.DiskFull:   "fill the disk of",
	fault.DiskFail:   "fail the disk of",
	fault.DiskSlow:   "slow down the disk of",
	fault.ClockStep:  "step the clock of",
	fault.ClockRate:  "change the clock rate of",
	fault.Bandwidth:  "throttle",
	fault.Loss:       "drop packets on",

	fault.ReorderDatagrams:   "reorder datagrams on",
	fault.DuplicateDatagrams: "duplicate datagrams on",
}

func (s Step) what() string {
	verb, nodes, peers := cmp.Or(verbs[s.Kind], s.Kind), join(s.Nodes), join(s.Peers)
	peers = strings.Replace(peers, All.phrase(), "all other nodes", 1)
	switch {
	case s.LosesReplies():
		return "lose the replies of " + nodes + " to the client"
	case s.Kind == fault.Action:
		return "run " + s.Action + " on " + nodes
	case s.Kind == fault.Partition:
		return "partition " + nodes + " from the rest"
	case s.Both:
		return verb + " the links between " + nodes + " and " + peers
	case len(s.Peers) > 0:
		return verb + " the links from " + nodes + " to " + peers
	case s.Args.At != 0:
		points := strings.Split(s.Args.Point, point.Or)
		for i := range points {
			points[i] = point.Brief(points[i])
		}
		s.Args.Point = strings.Join(points, point.Or)
		return verb + " " + nodes + " at " + s.Args.Moment()
	}
	return verb + " " + nodes
}

func (s Step) details() (parts []string) {
	a := s.Args
	add := func(has bool, format string, args ...any) {
		if has {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(s.Kind == fault.FlipBits, "%s", s.Kind) // examples/bugs/blind.tsv looks for it
	add(a.Name != "", "%s=%s", a.Name, a.Terms)
	add(a.At == 0 && a.Selection() != "", "%s", a.Selection())
	add(a.Errno != 0, "%v", a.Errno)
	add(a.Bits != 0, "%s", plural.Of(int(a.Bits), "bit"))
	add(a.Bytes != 0, "%s", plural.Of(int(a.Bytes), "byte"))
	add(a.Step != 0 || a.Delay != 0, "by %v", cmp.Or(a.Step, a.Delay))
	add(a.Jitter != 0, "jitter %v", a.Jitter)
	add(a.Factor != 0, "to %v", a.Factor)
	add(a.Rate != 0, "to %d bytes a second", a.Rate)
	add(a.Fraction != 0 && s.Kind != fault.Preempt, "%.4g %%", 100*a.Fraction)
	add(a.Fraction != 0 && s.Kind == fault.Preempt, "at %.4g %% of its synchronization points", 100*a.Fraction)
	add(a.Rare, "only in rarely run code")
	add(len(s.Sites) > FewSites, "at %d synchronization points", len(s.Sites))
	for _, site := range s.Sites {
		add(len(s.Sites) <= FewSites, "%s", sitename.Brief(site))
	}
	add(s.Reorder, "with reordered writes")
	return parts
}

// lasts says when the step is undone; "" if at once.
func (s Step) lasts() string {
	if s.Kind == fault.Preempt && s.Rounds > 0 && s.Until.Answers > 0 {
		s.For = 0 // it only limits the wait
	}
	text := length(s.Until.Answers, s.For)
	switch {
	case s.Until.New != "" && text != "":
		text = "until " + text + " after the next " + s.Until.New + " change"
	case s.Until.New != "":
		text = "until the next " + s.Until.New + " change"
	case text != "":
		text = "for " + text
	}
	switch {
	case s.Across && text != "":
		return "until the next step ends, then " + text
	case s.Across:
		return "until the next step ends"
	case s.Rounds > 0 && s.Kind == fault.Reset:
		return fmt.Sprintf("%s, %v apart", plural.Of(s.Rounds, "time"), s.For)
	case s.Rounds > 0:
		return strings.TrimSpace(plural.Of(s.Rounds, "time") + " " + text)
	}
	return text
}

// length returns "4 operations plus 41ms", without the parts that are zero.
func length(operations int, d Duration) string {
	var parts []string
	if operations > 0 {
		parts = append(parts, plural.Of(operations, "operation"))
	}
	if d > 0 {
		parts = append(parts, d.String())
	}
	return strings.Join(parts, " plus ")
}

func join(targets []Target) string {
	texts := make([]string, len(targets))
	for i, t := range targets {
		texts[i] = t.phrase()
	}
	return strings.Replace(strings.Join(texts, ", "), ", "+string(Dependencies), " or their dependencies", 1)
}

// phrase returns "node-2", "the former leader" or "all but the node after the leader".
func (t Target) phrase() string {
	r, err := t.parse()
	if err != nil || t.isPhrase() {
		return string(t)
	}
	text := r.name
	switch {
	case t == All:
		return "all nodes"
	case r.former:
		text = "the former " + text
	case strings.TrimRight(text, "0123456789") == text: // the names of nodes end in a number
		text = "the " + text
	}
	if r.offset == 1 {
		text = "the node after " + text
	} else if r.offset > 1 {
		text = "the " + plural.Ordinal(r.offset) + " node after " + text
	}
	if r.not {
		text = "all but " + text
	}
	return text
}
