package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/text/plural"
)

// This file draws an excerpt of a test's messages as a sequence.

const (
	maxDiagrams     = 10 // of one page. A record is that of one test, but its subtests may have their own clusters.
	maxFoldedLabels = 3
	maxFoldedLines  = 2000 // in all open folds of a diagram together

	// The first and the last lifeline, in percent. The times are on their left.
	firstLifeline = 10
	lastLifeline  = 94
)

// diagramsOf returns a sequence for each test that has messages.
func diagramsOf(r *Run, a *Analysis, histories []pageHistory, record traffic.Record) (all []sequence) {
	if len(record.Messages)+len(record.Notes) == 0 {
		return nil
	}
	for i, own := range a.eventsByTest()[:min(len(a.Tests), maxDiagrams)] {
		t := &a.Tests[i]
		x := excerptOf(t, r.Events, own, firstWitness(histories, i), record.Messages)
		s := sequence{Test: i, Counts: fmt.Sprintf("%d of %d are drawn", len(x.shown), len(x.messages))}
		for _, note := range record.Notes {
			s.Notes = append(s.Notes, oneLine(note))
		}
		if len(x.messages) > 0 {
			s.drawExcerpt(x, t)
		}
		if len(s.Rows)+len(s.Notes) > 0 {
			all = append(all, s)
		}
	}
	return all
}

// firstWitness returns the operations of the anomaly that a test reports. Its history is the one that defines the test's clock.
func firstWitness(histories []pageHistory, test int) []witnessOp {
	for _, h := range histories {
		if h.Test == test && h.Shift == "" && len(h.Witnesses) > 0 {
			return h.Witnesses[0].evidence
		}
	}
	return nil
}

func (s *sequence) drawExcerpt(x *excerpt, t *Test) {
	s.Choice = x.choice()
	lifelines := s.spread(x.nodes(), firstLifeline, lastLifeline)
	when := t.clock()

	for _, r := range x.remarks {
		s.Rows = append(s.Rows, sequenceRow{at: r.at, Class: r.class, Text: r.text, Title: r.title, Left: lifelines[r.node], HasDot: r.node != ""})
	}
	var folded []*traffic.Message
	for _, m := range x.messages {
		if x.shown[m] {
			for _, row := range rowsOf(m, x.next[m], arrow{From: lifelines[m.From], To: lifelines[m.To]}, when) {
				if x.witness.Has(m) {
					row.Text = x.witness[m.Op] + ". " + row.Text
				}
				s.Rows = append(s.Rows, row)
			}
		} else {
			folded = append(folded, m)
		}
	}
	slices.SortStableFunc(s.Rows, func(a, b sequenceRow) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.order, b.order))
	})
	retries := slices.Collect(maps.Values(x.next))
	for i := range s.Rows {
		row := &s.Rows[i]
		row.When = when(row.at)
		if row.Class == "" && slices.Contains(retries, row.message) {
			row.Class = "call"
		}
	}
	s.Rows = x.withFolds(joinReplies(s.Rows), folded, when)
	connectHalves(s.Rows)
	if len(x.observations) > 0 {
		s.addStripes(x.observations[0], lifelines)
	}
	for i := range s.Rows {
		s.Rows[i].alignText()
	}
}

// rowsOf returns the row of a message. A late one has a second row, where it arrives. overtaker may be nil.
func rowsOf(m, overtaker *traffic.Message, way arrow, when func(time.Duration) string) []sequenceRow {
	label := oneLine(m.Title())
	at := max(m.At, m.Op.Call) // a simulated clock is ahead of the network's by a nanosecond for each reading
	sent := sequenceRow{at: at, message: m, Text: label, Title: oneLine(m.String()), Left: min(way.From, way.To)}
	if m.IsInVain() {
		sent.Class, sent.Text, way.Lost = "broken", sent.Title, m.IsRefused
	}
	if m.Fate == traffic.OnTime {
		return []sequenceRow{sent.with(way)}
	}
	half := way
	half.lose()
	half.Lost = m.Fate == traffic.Lost
	sent.Class = "delayed halfway"
	if half.Lost {
		sent.Class = "broken"
	}
	if !m.Arrives() {
		sent.Text = sent.Title // half an arrow does not show the receiver
		return []sequenceRow{sent.with(half)}
	}

	arrival := sent
	arrival.Class = "delayed"
	arrival.Text = label + " " + m.Outcome()
	arrival.at = m.End()
	arrival.order = -1 // in a simulation, its effects may have the same time
	if overtaker != nil {
		arrival.Text += ", after the one sent at " + when(overtaker.At)
	}
	sent.Text = label + " is sent, and delayed"
	return []sequenceRow{sent.with(half), arrival.with(arrow{From: half.To, To: way.To})}
}

// with returns the row of a message with its arrow.
func (r sequenceRow) with(a arrow) sequenceRow {
	if r.message.IsReply {
		r.Reply = &a
	} else {
		r.Request = &a
	}
	return r
}

// joinReplies moves a reply into the row of its request, if no row is between them.
func joinReplies(rows []sequenceRow) (joined []sequenceRow) {
	for _, row := range rows {
		last := len(joined) - 1
		if last >= 0 && joined[last].Reply == nil && isPromptReply(row.message, joined[last].message) {
			joined[last].Reply = row.Reply
		} else {
			joined = append(joined, row)
		}
	}
	return joined
}

func isPromptReply(reply, request *traffic.Message) bool {
	if reply == nil || request == nil {
		return false
	}
	areOnTime := request.Fate == traffic.OnTime && reply.Fate == traffic.OnTime
	matches := reply.IsReply && routeOf(reply) == [3]string{request.To, request.From, point.ReplyTo + request.Label}
	return areOnTime && matches && reply.Op == request.Op && !request.IsUnanswered && reply.Name == "" && reply.At-request.At <= besideMark
}

// withFolds inserts a row wherever messages are left out, except before a message of the witness, whose rows would be hard to follow.
func (x *excerpt) withFolds(rows []sequenceRow, folded []*traffic.Message, when func(time.Duration) string) (all []sequenceRow) {
	for i, row := range rows {
		n := slices.IndexFunc(folded, func(m *traffic.Message) bool { return m.At >= row.at })
		switch isLast := i == len(rows)-1; {
		case !isLast && row.message != nil && x.witness.Has(row.message):
			n = 0
		case isLast, n < 0:
			n = len(folded)
		}
		if n > 0 {
			lines := foldLines(folded[:n], max(maxFoldedLines/len(rows), 1), when)
			all = append(all, sequenceRow{Class: "fold", Text: x.foldText(folded[:n]), Left: firstLifeline, Folded: lines})
		}
		all = append(all, row)
		folded = folded[n:]
	}
	return all
}

// foldLines lists up to limit messages, in order of time. It prefers those that have failed.
func foldLines(messages []*traffic.Message, limit int, when func(time.Duration) string) (lines []string) {
	listed := failedFirst(slices.Clone(messages))[:min(len(messages), limit)]
	slices.SortStableFunc(listed, func(a, b *traffic.Message) int { return cmp.Compare(a.At, b.At) })
	for _, m := range listed {
		line := when(m.At) + "  " + oneLine(m.String())
		if m.HasOperation() {
			line += fmt.Sprintf(", for client %d", m.Op.Client)
		}
		lines = append(lines, line)
	}
	if more := len(messages) - len(listed); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more in %s", more, traffic.FileName))
	}
	return lines
}

// foldText returns "⋯ 90 messages (2 late): GET /ping, POST /kv", with the most frequent requests.
func (x *excerpt) foldText(messages []*traffic.Message) string {
	if !slices.ContainsFunc(messages, func(m *traffic.Message) bool { return !x.witness.Excludes(m) }) {
		return "⋯ " + plural.Of(len(messages), "message") + " of other operations"
	}
	counts := make(map[string]int)
	fates := make(map[traffic.Fate]int)
	for _, m := range messages {
		counts[point.RequestOf(m.Label)]++
		fates[m.Fate]++
	}
	labels := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	if len(labels) > maxFoldedLabels {
		labels = append(labels[:maxFoldedLabels], "and others")
	}
	text := "⋯ " + plural.Of(len(messages), "message")
	for _, fate := range []traffic.Fate{traffic.Late, traffic.Lost} {
		if n := fates[fate]; n > 0 {
			text += fmt.Sprintf(" (%d %s)", n, fate)
		}
	}
	return oneLine(text + ": " + strings.Join(labels, ", "))
}

// connectHalves draws a line from the first row of each late message to its second, past all that overtakes it.
func connectHalves(rows []sequenceRow) {
	sent := make(map[*traffic.Message]int)
	for last, row := range rows {
		first, isArrival := sent[row.message]
		if row.message == nil || !isArrival {
			sent[row.message] = last
			continue
		}
		x := cmp.Or(row.Request, row.Reply).From
		for i := first; i <= last; i++ {
			rows[i].Waits = append(rows[i].Waits, wait{X: x, Begins: i == first, Ends: i == last})
		}
	}
}

// alignText lets a text extend to the left, if it is unlikely to fit on the right and has more room there.
func (r *sequenceRow) alignText() {
	const charsPerLine = 140 // in a window of a usual width
	right := r.Left
	if a := cmp.Or(r.Request, r.Reply); a != nil {
		right = max(a.From, a.To)
	}
	room := 100 - r.Left
	if len(r.Text)*100 > room*charsPerLine && right-firstLifeline > room {
		r.Left = right
		r.IsRightAligned = true
	}
}
