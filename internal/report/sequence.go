package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// Limits of one page. explore.Exchanges records less than maxSequenceEvents for a run.
const (
	maxSequences      = 100
	maxSequenceEvents = 200
)

// A sequence is a failed run of explore.Exchanges or Interleavings, or an excerpt of a test's messages, as the template in sequence.html draws it.
type sequence struct {
	Test               int      // index in Analysis.Tests; -1: none
	Label, Way, Result string   // of the broken exchange
	Counts             string   // of an excerpt
	Choice             string   // how its messages were chosen
	Notes              []string // what its record lacks
	Lifelines          []lifeline
	Rows               []sequenceRow
}

// IsCrowded reports whether the names of the lifelines need two lines.
func (s sequence) IsCrowded() bool { return len(s.Lifelines) > 10 }

// A lifeline is a column of a sequence. Positions are in percent of the width.
type lifeline struct {
	Name string
	X    int
}

// A sequenceRow has a text at Left, and under it a request, a reply, both or neither.
type sequenceRow struct {
	at             time.Duration
	Class, Text    string
	Left           int
	Request, Reply *arrow

	// The rest is for the rows of an excerpt.
	order          int              // among the rows of the same time
	message        *traffic.Message // may be nil
	When, Title    string
	HasDot         bool // on the lifeline at Left
	IsRightAligned bool // the text ends at Left
	Waits          []wait
	Stripes        []stripe
	Folded         []string // the lines that a fold has when it is open
}

// Height is in pixels.
func (r sequenceRow) Height() int {
	switch {
	case r.Request == nil && r.Reply == nil:
		return 20
	case r.Request != nil && r.Reply != nil:
		return 35
	}
	return 26
}

// A wait is one row's part of the vertical line of a late message.
type wait struct {
	X            int
	Begins, Ends bool
}

type arrow struct {
	From, To int
	Lost     bool // the message was lost at To
}

// lose ends the arrow halfway, between two lifelines.
func (a *arrow) lose() { a.To, a.Lost = a.To+(a.From-a.To)*3/7, true }

// sequencesOf groups the exchange events by their run's id.
func sequencesOf(r *Run, a *Analysis) (all []sequence) {
	var runs [][]*Event
	places := make(map[string]int)
	for i := range r.Events {
		e := &r.Events[i]
		place, known := places[e.In]
		switch {
		case e.Kind != events.Exchange:
		case known && len(runs[place]) < maxSequenceEvents:
			runs[place] = append(runs[place], e)
		case !known && len(runs) < maxSequences:
			places[e.In] = len(runs)
			runs, all = append(runs, []*Event{e}), append(all, sequence{Test: a.test[i]})
		}
	}
	for i, run := range runs {
		all[i].draw(run)
	}
	return all
}

// place makes the lifelines: the test, the nodes that it calls, and then the others.
func (s *sequence) place(run []*Event) (x map[string]int) {
	names := []string{""}
	for _, called := range []bool{true, false} {
		for _, e := range run {
			for _, name := range []string{e.Node, e.Peer} {
				if called == (e.Node == "") && !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
		}
	}
	return s.spread(names, 4, 82) // the last lifeline needs room for notes
}

// spread makes evenly spaced lifelines, and returns their positions.
func (s *sequence) spread(names []string, first, last int) (x map[string]int) {
	x = make(map[string]int)
	for i, name := range names {
		x[name] = first + i*(last-first)/max(len(names)-1, 1)
		s.Lifelines = append(s.Lifelines, lifeline{oneLine(cmp.Or(name, "test")), x[name]})
	}
	return x
}

func (s *sequence) draw(run []*Event) {
	x := s.place(run)
	for _, e := range run {
		from, to := x[e.Node], x[e.Peer]
		row := sequenceRow{at: e.At, Text: oneLine(e.Text), Left: min(from, to), Request: &arrow{From: from, To: to}}
		reply, way := &arrow{From: to, To: from}, tap.Way(e.What)
		switch {
		case e.Peer == "":
			row.Class, row.Left, row.Request = "remark", from, nil
		case e.Out != "":
			row.Class = "call"
			s.Rows = append(s.Rows, sequenceRow{at: e.End(), Class: "call", Text: row.Text + ": " + oneLine(e.Out), Left: row.Left, Reply: reply})
		case way.IsRefusal(), way == tap.Preempted, way == tap.Together:
			row.Reply = reply
		case way.LosesReply():
			row.Reply = reply
			row.Reply.lose()
		case way != "":
			row.Request.lose()
			row.Request.Lost = way != tap.Held && way != tap.Late // a remark says when it arrives
		case e.Bytes > 0:
			row.Reply = reply
		}
		if e.Reason != "" {
			s.Label, s.Way, s.Result = row.Text, cmp.Or(way.Explain(), oneLine(e.What)), oneLine(e.Reason)
			row.Class, row.Text = "broken", row.Text+" ("+oneLine(e.What)+")"
		}
		s.Rows = append(s.Rows, row)
	}
	slices.SortStableFunc(s.Rows, func(a, b sequenceRow) int { return cmp.Compare(a.at, b.at) })
}
