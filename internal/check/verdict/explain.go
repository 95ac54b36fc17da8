package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/text/plural"
)

// The limits of an explanation. Width is in characters.
const (
	MaxLines = 22
	MaxWidth = 140
)

const (
	maxFaults = 3
	// A fault that ended this long before a witness began is shown, as recovery is a likely cause.
	aftermath = 5 * time.Second
)

// Explain describes a conclusion about l in at most MaxLines lines, without a final newline. Its
// first word is the verdict. It has no control characters but newlines, whatever l contains.
func Explain(l *oplog.Log, c check.Conclusion) string {
	head := fmt.Sprintf("%s (%s, %s): ", c.Verdict, cut(l.Workload, 20), cut(Model(l), 30))
	if l.Workload == "" {
		head = c.Verdict.String() + " (no history): "
	}
	var lines []string
	switch {
	case c.Verdict == check.Valid:
		lines = wrap("", head+c.Checked, 4)
		for _, gap := range (evidence.Policy{}).Decide(evidence.Evidence{Items: c.EvidenceItems}).Lines {
			lines = append(lines, wrap("", gap, 3)...)
		}
	case c.Verdict == check.Unknown || len(c.Anomalies) == 0:
		lines = wrap("", head+"not checked: "+c.Reason, 8)
		if c.Checked != "" {
			lines = append(lines, wrap("", "history: "+c.Checked, 2)...)
		}
	default:
		a := c.Anomalies[0]
		lines = append(wrap("", head+counted(a), 1), wrap("  ", a.Summary, 2)...)
		tail := faults(l, a.Ops)
		if len(c.Anomalies) > 1 {
			var others []string
			for _, other := range c.Anomalies[1:] {
				others = append(others, counted(other))
			}
			tail = append(tail, wrap("", "also found: "+strings.Join(others, ", "), 1)...)
		}
		tail = append(tail, wrap("", "checked: "+c.Checked, 1)...)
		lines = slices.Concat(lines, witness(l, a, MaxLines-len(lines)-len(tail)), tail)
	}
	return strings.Join(lines, "\n")
}

func counted(a oplog.Anomaly) string {
	if a.Count > 1 {
		return fmt.Sprintf("%s (%d found)", a.Name, a.Count)
	}
	return a.Name
}

// witness returns the operations of a in at most room lines. If they do not fit, it first stops
// wrapping long ones, and then leaves out the middle.
func witness(l *oplog.Log, a oplog.Anomaly, room int) []string {
	entry := func(i, opLines, whyLines int) []string {
		lines := wrap("  ", fmt.Sprintf("%d. %s", i+1, describe(l, &l.Ops[a.Ops[i]])), opLines)
		if i < len(a.Why) && a.Why[i] != "" {
			lines = append(lines, wrap("       ", fmt.Sprintf("before %d: %s", (i+1)%len(a.Ops)+1, a.Why[i]), whyLines)...)
		}
		return lines
	}
	for _, most := range [][2]int{{3, 2}, {2, 2}, {1, 2}, {1, 1}} {
		var lines []string
		for i := 0; i < len(a.Ops) && len(lines) <= room; i++ {
			lines = append(lines, entry(i, most[0], most[1])...)
		}
		if len(lines) <= room {
			return lines
		}
	}
	var first, last []string
	for i, j := 0, len(a.Ops)-1; ; i, j = i+1, j-1 {
		early, late := entry(i, 1, 1), entry(j, 1, 1)
		if len(first)+len(early)+1+len(late)+len(last) > room {
			return slices.Concat(first, []string{fmt.Sprintf("  … %d more operations", j-i+1)}, last)
		}
		first, last = append(first, early...), append(late, last...)
	}
}

// describe returns an operation's client, time and result.
func describe(l *oplog.Log, o *oplog.Op) string {
	text := fmt.Sprint("client ", o.Client)
	if o.Node != "" {
		text += " on " + cut(o.Node, 30)
	}
	if o.Line > 0 {
		text += fmt.Sprint(", line ", o.Line)
	}
	if !l.Untimed {
		text += ", " + span(o.Call, o.Return)
	}
	if o.Final {
		text += ", final"
	}
	if o.Outcome != oplog.OK {
		text += ", " + o.Outcome.String()
	}
	if text += ": " + l.Describe(o); o.Error != "" {
		text += " (" + cut(o.Error, 60) + ")"
	}
	return text
}

func span(from, to time.Duration) string {
	if from == to {
		return fmt.Sprintf("%.6fs", from.Seconds())
	}
	return fmt.Sprintf("%.6fs–%.6fs", from.Seconds(), to.Seconds())
}

// faults returns lines about the faults that were active during ops or between them, or ended just
// before. It keeps the faults nearest to the start of the witness, because a final read comes after
// all faults.
func faults(l *oplog.Log, ops []int) (lines []string) {
	if len(l.Faults) == 0 || len(ops) == 0 {
		return nil
	}
	from, to := l.Ops[ops[0]].Call, l.Ops[ops[0]].Return
	for _, i := range ops {
		from, to = min(from, l.Ops[i].Call), max(to, l.Ops[i].Return)
	}
	near := slices.DeleteFunc(slices.Clone(l.Faults), func(f oplog.Fault) bool {
		return f.From > to || f.To < from-aftermath || l.Untimed && f.To < from
	})
	if len(near) == 0 {
		return []string{"no fault was active at the time"}
	}
	distance := func(f oplog.Fault) (d time.Duration) {
		if f.To < from {
			return to - f.To // sorts after all faults that were active
		}
		return max(0, f.From-from)
	}
	slices.SortStableFunc(near, func(a, b oplog.Fault) int { return cmp.Compare(distance(a), distance(b)) })
	shown := near[:min(len(near), maxFaults)]
	slices.SortStableFunc(shown, func(a, b oplog.Fault) int { return cmp.Compare(a.From, b.From) })
	for i, f := range shown {
		line := "fault then"
		if f.To < from {
			line = "fault just before"
		}
		if !l.Untimed {
			line += ", " + span(f.From, f.To)
		}
		more := ""
		if i == len(shown)-1 && len(near) > len(shown) {
			more = " (and " + plural.Of(len(near)-len(shown), "more fault") + ")"
		}
		lines = append(lines, cut(line+": "+f.Text, MaxWidth-len(more))+more)
	}
	return lines
}

// cut returns at most width characters of text, with escapes for those that are not printable.
func cut(text string, width int) string {
	var out []rune
	for _, r := range text {
		if strconv.IsPrint(r) {
			out = append(out, r)
		} else {
			out = append(out, []rune(strings.Trim(strconv.QuoteRune(r), "'"))...)
		}
		if len(out) > width {
			return string(out[:width-1]) + "…"
		}
	}
	return string(out)
}

// wrap breaks text at spaces into at most limit lines, and cuts off what is left.
func wrap(indent, text string, limit int) (lines []string) {
	text = cut(text, limit*MaxWidth)
	for hang := indent; ; hang = indent + "   " {
		width := MaxWidth - len(hang)
		if len(lines) == limit-1 || utf8.RuneCountInString(text) <= width {
			return append(lines, hang+cut(text, width))
		}
		line := string([]rune(text)[:width])
		if i := strings.LastIndexByte(line, ' '); i > len(line)/2 {
			line = line[:i]
		}
		lines, text = append(lines, hang+line), strings.TrimLeft(text[len(line):], " ")
	}
}
