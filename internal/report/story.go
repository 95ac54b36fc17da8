package report

import (
	"cmp"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/stack"
)

// A Story explains a failed test on one screen: the test's failure messages, and the few events that are relevant
// to them.
type Story struct {
	Said  []Saying `json:"said,omitempty"` // only failure messages, the decisive one first
	More  int      `json:"more,omitempty"` // the number of further failure messages
	Steps []Step   `json:"steps,omitempty"`

	// Missing says why the test's own messages could not be captured, if so.
	Missing string `json:"missing,omitempty"`

	telling map[string]bool // the distinctive words that steps and the failure have in common
}

// A Saying is a message that the test itself has logged.
type Saying struct {
	Event int    `json:"-"`  // index in Run.Events
	At    string `json:"at"` // file:line
	Text  string `json:"text"`
}

// A Step is an event on the way to a failure, or the same event on several nodes.
type Step struct {
	Events []int         `json:"-"`
	At     time.Duration `json:"t"`
	Nodes  string        `json:"nodes,omitempty"` // in the format of events.Nodes; "" for the test
	Kind   string        `json:"kind"`
	Bad    bool          `json:"bad,omitempty"`
	Text   string        `json:"text"`
	Source string        `json:"source,omitempty"` // the source line that the step refers to, if it can be read

	score float64
	alone bool // never joined with other steps, because their order shows which came last
}

const (
	mostSteps  = 14
	mostSaid   = 5
	mostFaults = 8 // steps that are faults
	mostLosses = 4 // among those steps, power failures that are preferred to later faults
	mostAlike  = 3 // steps that differ by numbers only

	mostStates      = 6 // changes of the nodes' states
	mostUnexplained = 4 // operations of clients
)

// words splits a text into lowercase words: names, keys and numbers.
func words(s string) []string { return strings.FieldsFunc(strings.ToLower(s), isBetween) }

// isBetween reports whether a character is between words.
func isBetween(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '-' && r != '_' && r != '.' && r != '/'
}

// withoutTime removes the timestamp that package log puts at the start of a line.
func withoutTime(s string) string {
	const form = "2006/01/02 15:04:05"
	if len(s) > len(form) && s[4] == '/' && s[7] == '/' && s[10] == ' ' && s[13] == ':' && s[16] == ':' {
		_, rest, _ := strings.Cut(s[len(form):], " ")
		return rest
	}
	return s
}

// tell builds the story of a failed test. It includes an event if the event shares words with the failure, with
// rare words counting most; if the event is itself a failure, or shows where a node hangs; or if it is one of the
// last faults. The story of an anomaly ends with the anomaly, and has the rare log lines during its witness.
func (t *Test) tell(all []Event, own []int, source *sources) {
	s := &t.Story
	root := &t.Failures[0]
	var about strings.Builder
	for _, i := range own {
		switch e := &all[i]; {
		case e.Kind != events.Said:
		case e.Outcome == Unrecorded:
			s.Missing = e.Text
		case e.Outcome != events.Failed:
		case i == root.Event:
			s.Said = slices.Insert(s.Said, 0, Saying{i, e.File, e.Text})
		case !e.Decisive: // a decisive message only repeats the root failure
			s.Said = append(s.Said, Saying{i, e.File, e.Text})
		}
	}
	for _, m := range s.Said {
		about.WriteString(firstLine(m.Text) + "\n")
	}
	s.More = max(len(s.Said)-mostSaid, 0)
	s.Said = s.Said[:len(s.Said)-s.More]
	since, until, anomaly := root.At, root.At, anomalyOf(all, own, root.Event)
	if anomaly >= 0 {
		since, until = all[anomaly].At, all[anomaly].End()
	}
	check := failedCheck(all, own, root.Event)
	if check >= 0 {
		since, until = all[check].At, all[check].At
	}
	swept := anomaly >= 0 && all[anomaly].File == "" // found by explore.Exchanges, whose other runs explain nothing
	// A workload's witness explains its verdict. The verdict's words, such as how many anomalies
	// there are, match events only by chance.
	if swept || slices.ContainsFunc(own, func(i int) bool {
		return all[i].Kind == events.History && all[i].Outcome == "invalid" && all[i].What != "history"
	}) {
		about.Reset()
	}
	rootEvent := &all[root.Event]
	unexplained := make(map[int]bool) // the first few operations are the most informative
	for _, i := range own {
		if e := &all[i]; e.Kind == events.Operation && len(unexplained) < mostUnexplained {
			unexplained[i] = true
			fmt.Fprintln(&about, e.In, e.Out)
		}
	}
	fmt.Fprintln(&about, rootEvent.Error, rootEvent.In)
	r := newRelevance(about.String(), all, own)

	last := lastWords(all, own, rootEvent)
	var rare []int
	if anomaly >= 0 && !swept {
		rare = rareLines(all, own, since, until)
	}
	var steps, faults []Step
	for k := len(own) - 1; k >= 0; k-- {
		i := own[k]
		e := &all[i]
		step := Step{Events: []int{i}, At: e.At, Nodes: e.Node, Kind: string(e.Kind), Bad: grade(e) > fine, Text: withoutTime(Describe(e)), score: r.score(e)}
		switch {
		case swept && e.At < since:
			continue
		case e.At <= until, e.Kind == events.Stuck:
		case e.Kind == events.Log && e.Cluster == rootEvent.Cluster && e.Node == rootEvent.Node && rootEvent.Kind == events.Exit:
			step.At = root.At // a node's last lines are read only after it has exited
		default:
			continue
		}
		if last[i] {
			step.score, step.alone = certain, true
		}
		switch e.Kind {
		case events.Log:
			step.Bad = false
			if slices.Contains(rare, i) {
				step.score = certain
			}
			if what, place, ok := panicked(all, own, k); ok {
				step.Text, step.Source, step.Bad = what, source.line(place), true
				step.score = certain
			} else if stack.IsTraceLine(e.Text) {
				continue
			}
		case events.Call, events.CallDone:
			if e.Outcome != events.OK && i != root.Event {
				step.score *= 1.5
			}
			if e.Kind == events.CallDone && e.Outcome != events.OK { // or its error would come before its cause
				step.At = min(e.End(), until)
			}
		case events.Fault:
			if i != root.Event {
				step.At = min(e.End(), until) // when it took effect, as on the timeline
				faults = append(faults, step)
				continue
			}
		case events.FaultDone:
			if isFiring(e) {
				faults = append(faults, step)
			}
			continue
		case events.Exchange:
			if e.Reason == "" {
				continue
			}
			step.score, step.Bad = certain, true
		case events.Operation:
			if !unexplained[i] {
				continue
			}
			step.score, step.Bad = certain, true
		case events.Stuck:
			if anomaly >= 0 { // these stacks were taken long after the anomaly
				continue
			}
			step.score, step.Bad = certain, true
			step.Text, step.Source = fmt.Sprintf("%s at %s [%s]", e.What, path.Base(e.File), e.Reason), source.line(e.File)
		case events.Exit:
			if e.Outcome != events.Crashed {
				continue
			}
			step.score = certain
		case events.Barrier, events.Leak, events.Start:
			if !step.Bad {
				continue
			}
		case events.Said:
			if e.Outcome == events.Failed || e.Outcome == Unrecorded {
				continue
			}
		default:
			continue
		}
		if i == root.Event {
			step.score = certain
			if e.Kind != events.CallDone && e.Kind != events.Call {
				step.At = root.At
			}
		}
		if step.score > 0 {
			steps = append(steps, step)
		}
	}
	besideCalls(all, steps)
	least := r.least
	if rootEvent.Kind == events.Exit { // the crash itself explains most
		least *= 2
	}
	s.Steps = pickSteps(steps, least)
	s.Steps = append(s.Steps, inForce(all, faults, s.Steps, since)...)
	if anomaly >= 0 {
		s.Steps = append(s.Steps, Step{Events: []int{anomaly}, At: until, Kind: string(events.Anomaly), Bad: true, Text: Describe(&all[anomaly])})
	}
	for _, c := range nearestChanges(observationsOf(all, own, until), moments{since, until}, mostStates) {
		s.Steps = append(s.Steps, Step{Events: []int{c.event}, At: c.at, Nodes: c.node, Kind: string(events.State), Text: firstLine(c.news)})
	}
	if check >= 0 {
		s.Steps = append(s.Steps, Step{Events: []int{check}, At: until, Kind: string(events.Check), Bad: true, Text: Describe(&all[check])})
	}
	for _, i := range own {
		if e := &all[i]; e.IsInevitable() {
			s.Steps = append(s.Steps, Step{Events: []int{i}, At: e.At, Kind: string(e.Kind), Bad: true, Text: e.Text})
		}
	}
	slices.SortStableFunc(s.Steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
	s.telling = make(map[string]bool)
	for w, weight := range r.weight {
		s.telling[w] = weight >= tellingWeight
	}
}

// lastWords returns the last lines that a crashed node printed, and the last line in which each other node
// mentioned that node: a message from one of them may have caused the crash.
func lastWords(all []Event, own []int, root *Event) map[int]bool {
	if root.Kind != events.Exit {
		return nil
	}
	found, printed, told := make(map[int]bool), 0, make(map[string]bool)
	for _, i := range slices.Backward(own) {
		e := &all[i]
		if e.Kind != events.Log || e.Cluster != root.Cluster || e.At > root.At && e.Node != root.Node {
			continue
		}
		switch {
		case e.Node == root.Node:
			if printed < mostAlike && !stack.IsTraceLine(e.Text) && !stack.IsPanic(e.Text) && !strings.HasPrefix(e.Text, "exit status") {
				printed++
				found[i] = true
			}
		case !told[e.Node] && slices.Contains(words(e.Text), root.Node):
			told[e.Node] = true
			found[i] = true
		}
	}
	return found
}

// tellingWeight is the weight of a word that appears in one event in five.
const tellingWeight = 1.6

// certain is the score of a step that belongs to every story.
const certain = 1000

// pickSteps joins steps that are the same on several nodes, and returns the highest-scoring steps in time order.
// The input is in reverse time order.
func pickSteps(steps []Step, least float64) []Step {
	index := make(map[string]int)
	var joined []Step
	for _, s := range steps {
		key := s.Kind + " " + s.Text
		if i, ok := index[key]; ok && !s.alone && !joined[i].alone {
			j := &joined[i]
			if names := events.Names(j.Nodes); !slices.Contains(names, s.Nodes) && s.Nodes != "" {
				j.Nodes = events.Nodes(append(names, s.Nodes))
				j.Events, j.At = append(j.Events, s.Events...), s.At
				continue
			}
		}
		index[key] = len(joined)
		joined = append(joined, s)
	}
	slices.SortStableFunc(joined, func(a, b Step) int { return cmp.Compare(b.score, a.score) })
	alike := make(map[string]int)
	joined = slices.DeleteFunc(joined, func(s Step) bool {
		form := strings.Map(func(r rune) rune {
			if unicode.IsDigit(r) {
				return -1
			}
			return r
		}, s.Text)
		alike[form]++
		return alike[form] > mostAlike && s.score < certain
	})
	for _, s := range joined { // steps that are far less relevant than the best only distract
		if s.score < certain {
			least = max(least, s.score/4)
			break
		}
	}
	joined = slices.DeleteFunc(joined, func(s Step) bool { return s.score < least })
	joined = joined[:min(len(joined), mostSteps)]
	slices.SortStableFunc(joined, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
	return joined
}

// inForce chooses the faults for a story, regardless of their targets. It prefers power failures that lost data,
// then the faults closest to the time at which the failure began, then the last fault before each step, and then
// the latest faults. faults is in reverse time order.
func inForce(all []Event, faults, steps []Step, began time.Duration) (chosen []Step) {
	taken := make(map[int]bool)
	take := func(i int) {
		if i >= 0 && i < len(faults) && !taken[i] && len(chosen) < mostFaults {
			taken[i] = true
			chosen = append(chosen, faults[i])
		}
	}
	// If a loss is noticed much later, as by a final read, its power failure came just after the lost write.
	before := slices.IndexFunc(faults, func(f Step) bool { return f.At <= began })
	if before < 0 {
		before = len(faults)
	}
	loss := func(i int) {
		if len(chosen) < mostLosses && isLoss(&all[faults[i].Events[0]]) {
			take(i)
		}
	}
	for i := before - 1; i >= 0; i-- {
		loss(i)
	}
	for i := before; i < len(faults); i++ {
		loss(i)
	}
	take(before)
	take(before - 1)
	for _, s := range steps {
		if s.Kind != string(events.Fault) {
			take(slices.IndexFunc(faults, func(f Step) bool { return f.At <= s.At }))
		}
	}
	for i := range faults {
		take(i)
	}
	return chosen
}

// besideCalls raises the score of the lines that a node printed while it served a call that is highly relevant to
// the failure.
func besideCalls(all []Event, steps []Step) {
	best := 0.0
	isCall := func(s *Step) bool { return s.Kind == string(events.CallDone) && s.score < certain }
	for i := range steps {
		if isCall(&steps[i]) {
			best = max(best, steps[i].score)
		}
	}
	for i := range steps {
		call := &all[steps[i].Events[0]]
		if !isCall(&steps[i]) || steps[i].score < best*3/4 {
			continue
		}
		for j := range steps {
			s := &steps[j]
			if s.Kind == string(events.Log) && s.Nodes == call.Node && s.At >= call.At && s.At <= call.End() && s.score < certain {
				s.score *= 2
			}
		}
	}
}

// common lists words that are frequent in failure messages, but say nothing about the failure.
const common = " a an and at be by did does error expected for from got had has have in is it last nil no not of on or should that the then this to want was were which with "

// A relevance scores how closely an event is related to a failure.
type relevance struct {
	weight map[string]float64 // the weight of each word of the failure
	least  float64            // the minimum score for an event to be shown
	cache  map[string]float64 // by text
}

func newRelevance(about string, all []Event, own []int) *relevance {
	r := &relevance{weight: make(map[string]float64), cache: make(map[string]float64)}
	for _, w := range words(about) {
		if !strings.Contains(common, " "+w+" ") {
			r.weight[w] = 0
		}
	}
	// How many events have each word.
	count := make(map[string]int)
	texts := 0
	for _, i := range own {
		text := textOf(&all[i])
		if text == "" {
			continue
		}
		texts++
		seen := make(map[string]bool)
		for _, w := range words(text) {
			if _, ok := r.weight[w]; ok && !seen[w] {
				seen[w] = true
				count[w]++
			}
		}
	}
	r.least = math.Log(float64(texts+1)) / 3
	for w := range r.weight {
		if n := count[w]; n > 0 && len(w) > 1 {
			r.weight[w] = math.Log(float64(texts+1) / float64(n))
		}
	}
	return r
}

// textOf returns the text of an event that is matched against the failure. It omits function names, which all calls have.
func textOf(e *Event) string {
	switch e.Kind {
	case events.Log, events.Said:
		return withoutTime(e.Text)
	case events.Call, events.CallDone:
		return e.In + " " + e.Out + " " + e.Error
	}
	return ""
}

func (r *relevance) score(e *Event) float64 {
	text := textOf(e)
	if s, ok := r.cache[text]; ok {
		return s
	}
	s, seen := 0.0, make(map[string]bool)
	for _, w := range words(text) {
		if !seen[w] {
			seen[w] = true
			s += r.weight[w]
		}
	}
	r.cache[text] = s
	return s
}

// panicked recognizes the line of a log with which a panic begins, and returns it with the place
// of its first frame that is not of the Go runtime. k is the line's place in own.
func panicked(all []Event, own []int, k int) (what, at string, ok bool) {
	e := &all[own[k]]
	if !stack.IsPanic(e.Text) {
		return "", "", false
	}
	var lines []string
	for _, i := range own[k+1:] {
		if l := &all[i]; l.Kind == events.Log && l.Node == e.Node && l.Cluster == e.Cluster {
			if stack.IsPanic(l.Text) || len(lines) == maxTrace {
				break
			}
			lines = append(lines, l.Text)
		}
	}
	for _, g := range stack.Parse(strings.Join(lines, "\n")) {
		for _, f := range g.Frames {
			if !f.IsRuntime() && f.File != "" {
				return fmt.Sprintf("%s, at %s in %s", e.Text, f.Place(), stack.ShortName(f.Function)), f.Position(), true
			}
		}
		if g.ID != "0" { // after a signal, the scheduler's stack comes first
			break
		}
	}
	return e.Text, "", true
}

// maxTrace is how many lines after a panic are searched for its place.
const maxTrace = 1000
