package report

import (
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/text/plural"
)

// This file draws a lane of states for each node. The drawing does not grow with the number of changes.

const (
	maxCharts      = 20 // of one page
	maxChartLanes  = 64
	maxChartStates = 48 // in all lanes together, but for minLaneStates
	minLaneStates  = 4
	maxStateFaults = 12
	maxTicks       = 8
	stateColors    = 8 // as in states.css
)

// A stateChart is an observation as the template in states.html draws it.
type stateChart struct {
	Test      int // index in Analysis.Tests
	Name      string
	Ticks     []tick
	Faults    []tick
	Lanes     []chartLane
	MoreLanes int
	HasFailed bool // it ends with the failure
}

// A tick is a moment on the axis. Positions are in percent of the width.
type tick struct {
	X    float64
	Text string
}

type chartLane struct {
	Node, Last string
	States     []chartState
}

type chartState struct {
	bar
	Class, Text, Title string
}

// stateChartsOf returns a chart for each observation. It ends where the diagram of messages does.
func stateChartsOf(r *Run, a *Analysis) (charts []stateChart) {
	for i, own := range a.eventsByTest() {
		t := &a.Tests[i]
		if !slices.ContainsFunc(own, func(k int) bool { return r.Events[k].Kind == events.State }) {
			continue
		}
		_, _, until := marksOf(t, r.Events, own, nil)
		for _, o := range observationsOf(r.Events, own, until) {
			if len(charts) < maxCharts {
				chart := stateChartOf(o, faultsUntil(r.Events, own, until), until, t.clock())
				chart.Test, chart.HasFailed = i, len(t.Failures) > 0
				charts = append(charts, chart)
			}
		}
	}
	return charts
}

// faultsUntil returns the last faults and repairs before some time.
func faultsUntil(all []Event, own []int, until time.Duration) (faults []remark) {
	for _, i := range own {
		if e := &all[i]; (e.Kind == events.Fault || isFiring(e)) && e.End() <= until {
			faults = append(faults, remark{at: e.End(), text: Describe(e)})
		}
	}
	return faults[max(len(faults)-maxStateFaults, 0):]
}

func stateChartOf(o observation, faults []remark, until time.Duration, when func(time.Duration) string) stateChart {
	lanes := o.lanes[:min(len(o.lanes), maxChartLanes)]
	chart := stateChart{Name: oneLine(o.name), MoreLanes: len(o.lanes) - len(lanes)}
	quota := max(maxChartStates/len(lanes), minLaneStates)
	scale := timeScale{until}
	for _, l := range lanes {
		scale = append(scale, l.changes[0].at)
		for _, c := range l.changes[max(len(l.changes)-quota, 0):] {
			scale = append(scale, c.at)
		}
	}
	faults = slices.DeleteFunc(faults, func(f remark) bool { return f.at < slices.Min(scale) })
	for _, f := range faults {
		scale = append(scale, f.at)
	}
	slices.Sort(scale)
	scale = slices.Compact(scale)

	for _, l := range lanes {
		chart.Lanes = append(chart.Lanes, laneOf(l, quota, scale, until, when))
	}
	for _, f := range faults {
		chart.Faults = append(chart.Faults, tick{scale.bar(f.at, f.at).Left, when(f.at) + ": " + f.text})
	}
	for _, at := range slices.Backward(scale) {
		if x, n := scale.bar(at, at).Left, len(chart.Ticks); n == 0 || chart.Ticks[n-1].X-x > 100/maxTicks {
			chart.Ticks = append(chart.Ticks, tick{x, when(at)})
		}
	}
	return chart
}

// laneOf draws the last changes of a lane, and one bar for all before them.
func laneOf(l stateLane, quota int, scale timeScale, until time.Duration, when func(time.Duration) string) chartLane {
	lane := chartLane{Node: oneLine(l.node)}
	first := max(len(l.changes)-quota, 0)
	if first > 0 {
		text := plural.Of(first, "earlier state")
		title := fmt.Sprintf("%s, from %s: %s", text, when(l.changes[0].at), oneLine(l.changes[0].text))
		lane.States = append(lane.States, chartState{scale.bar(l.changes[0].at, l.changes[first].at), "earlier", text, title})
	}
	for i := first; i < len(l.changes); i++ {
		c, end := &l.changes[i], until
		if i+1 < len(l.changes) {
			end = l.changes[i+1].at
		}
		title := when(c.at) + ": " + oneLine(c.text)
		if lane.Last = oneLine(c.text); c.updates > 0 {
			lane.Last = oneLine(c.last)
			title += fmt.Sprintf("\nafter %s: %s", plural.Of(c.updates, "more change"), lane.Last)
		}
		lane.States = append(lane.States, chartState{scale.bar(c.at, end), c.class(), oneLine(c.label), title})
	}
	return lane
}

// class returns the style of a state. Equal states have the same color on all nodes.
func (c *stateChange) class() string {
	if c.isSilent {
		return "silent"
	}
	return fmt.Sprint("s", crc32.ChecksumIEEE([]byte(c.calm))%stateColors)
}

// clock returns the function that formats the times of a test.
func (t *Test) clock() func(time.Duration) string {
	end := t.End
	if len(t.Failures) > 0 {
		end = t.Failures[0].At
	}
	return func(at time.Duration) string { return instant(at-t.Zero, end-t.Zero) }
}

// A stripe is one row's part of a node's states, along its lifeline in the diagram of messages.
type stripe struct {
	X            int
	Class, Title string
}

// addStripes shows beside each row what the nodes were at that time.
func (s *sequence) addStripes(o observation, lifelines map[string]int) {
	var at time.Duration
	for i := range s.Rows {
		row := &s.Rows[i]
		at = max(at, row.at) // a fold has no time
		for _, l := range o.lanes {
			x, isDrawn := lifelines[l.node]
			if c := l.at(at); c != nil && isDrawn {
				row.Stripes = append(row.Stripes, stripe{x, c.class(), oneLine(l.node + ": " + c.calm)})
			}
		}
	}
}
