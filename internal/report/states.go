package report

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/distkit/dist/internal/failure/events"
)

// This file reduces the states that a test has observed to the changes worth showing. A field such as a commit index changes all the
// time, and would hide those of a term or a role. So such a field is busy: it is shown with the others, but makes no change itself.

// A number is busy if it changes this often on each node, and nearly as often as any other field; or else in any case.
const (
	oftenChanges  = 8
	alwaysChanges = 100
)

// maxListChange is the length from which the change of a list is shown by what has come and gone.
const maxListChange = 40

// An observation is the states of one name.
type observation struct {
	name  string
	lanes []stateLane // by node
}

// A stateLane is the changes of one node, in order.
type stateLane struct {
	node    string
	changes []stateChange
}

// A stateChange is a state that differs from the one before in a field that is not busy, or the end of a node's answers.
type stateChange struct {
	event    int
	at       time.Duration
	calm     string // the fields that are not busy, or why there is no answer
	text     string // all fields
	label    string // like calm, with the fields that have changed first
	news     string // the fields that have changed, with their former values
	isSilent bool

	updates int    // the later changes of only its busy fields
	last    string // the text after those
}

// observationsOf returns those of a test, up to some time.
func observationsOf(all []Event, own []int, until time.Duration) (observations []observation) {
	var names []string
	byName := make(map[string]map[string][]int)
	for _, i := range own {
		if e := &all[i]; e.Kind == events.State && e.At <= until {
			if byName[e.What] == nil {
				names, byName[e.What] = append(names, e.What), make(map[string][]int)
			}
			byName[e.What][e.Node] = append(byName[e.What][e.Node], i)
		}
	}
	for _, name := range names {
		o, busy := observation{name: name}, busyFields(all, byName[name])
		for _, node := range slices.SortedFunc(maps.Keys(byName[name]), events.CompareNames) {
			o.lanes = append(o.lanes, stateLane{node, changesOf(all, byName[name][node], busy)})
		}
		observations = append(observations, o)
	}
	return observations
}

// busyFields returns the indexes of the busy fields. There are none if no other field would change.
func busyFields(all []Event, byNode map[string][]int) map[int]bool {
	counts, isText := make(map[int]int), make(map[int]bool)
	most := 0
	for _, states := range byNode {
		var before []string
		for _, i := range states {
			if all[i].Reason != "" {
				continue
			}
			fields := strings.Split(all[i].Text, "\n")
			for k := range min(len(fields), len(before)) {
				if fields[k] != before[k] {
					counts[k]++
					most = max(most, counts[k])
					isText[k] = isText[k] || withoutDigits(fields[k]) != withoutDigits(before[k])
				}
			}
			before = fields
		}
	}
	busy, nodes := make(map[int]bool), len(byNode)
	for k, n := range counts {
		isAmongMost := n > oftenChanges*nodes && 3*n >= most
		isCounter := !isText[k] && (isAmongMost || n > alwaysChanges*nodes)
		isRestlessText := isText[k] && isAmongMost && n > alwaysChanges*nodes
		if isCounter || isRestlessText {
			busy[k] = true
		}
	}
	if len(busy) == len(counts) {
		return nil
	}
	return busy
}

func withoutDigits(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1
		}
		return r
	}, s)
}

func changesOf(all []Event, states []int, busy map[int]bool) (changes []stateChange) {
	var before []string
	for _, i := range states {
		e := &all[i]
		if e.Reason != "" {
			text := oneLine(e.Reason)
			changes = append(changes, stateChange{event: i, at: e.At, calm: text, label: text, text: text, news: "no answer: " + text, isSilent: true})
			before = nil
			continue
		}
		fields := strings.Split(e.Text, "\n")
		var calm, changed, same, news []string
		for k, field := range fields {
			switch {
			case busy[k]:
			case k < len(before) && before[k] == field:
				calm, same = append(calm, field), append(same, field)
			default:
				calm, changed = append(calm, field), append(changed, field)
			}
			news = append(news, withFormer(field, before, k, busy[k]))
		}
		c := stateChange{event: i, at: e.At, calm: strings.Join(calm, " "), text: strings.Join(fields, " "), news: strings.Join(news, " ")}
		c.label = strings.Join(append(changed, same...), " ")
		if n := len(changes); before != nil && changes[n-1].calm == c.calm {
			changes[n-1].updates, changes[n-1].last = changes[n-1].updates+1, c.text
		} else {
			changes = append(changes, c)
		}
		before = fields
	}
	return changes
}

// withFormer returns a field, with its former value if that was another: "Term=2→3".
func withFormer(field string, before []string, k int, isBusy bool) string {
	if isBusy || k >= len(before) || before[k] == field {
		return field
	}
	name, old, value := "", before[k], field
	if i := strings.IndexByte(field, '='); i > 0 && !strings.ContainsAny(field[:i], "{[ ") && strings.HasPrefix(old, field[:i+1]) {
		name, old, value = field[:i+1], old[i+1:], field[i+1:]
	}
	if isFlatList(old) && isFlatList(value) && len(old)+len(value) > maxListChange {
		gone, come := without(old, value), without(value, old)
		if len(gone)+len(come) > 0 { // and not only their order
			return name + "…" + signed(" −", gone) + signed(" +", come)
		}
	}
	return name + old + "→" + value
}

// isFlatList reports whether a value is a list or a map whose elements are single words.
func isFlatList(value string) bool { return strings.LastIndexAny(value, "[{") == 0 }

// without returns the elements of a list that another lacks.
func without(list, other string) []string {
	others := strings.Fields(strings.Trim(other, "[]{}"))
	return slices.DeleteFunc(strings.Fields(strings.Trim(list, "[]{}")), func(element string) bool { return slices.Contains(others, element) })
}

func signed(sign string, elements []string) string {
	if len(elements) == 0 {
		return ""
	}
	return sign + strings.Join(elements, sign)
}

// at returns the change that is in effect at some time, or nil.
func (l *stateLane) at(t time.Duration) *stateChange {
	n, _ := slices.BinarySearchFunc(l.changes, t+1, func(c stateChange, t time.Duration) int { return cmp.Compare(c.at, t) })
	if n == 0 {
		return nil
	}
	return &l.changes[n-1]
}

// A nodeChange is a change in any lane.
type nodeChange struct {
	*stateChange
	node string
	news string // that of the change, after the name of its observation if there are several
}

// nearestChanges returns up to limit changes, those first that are nearest to the moments. It leaves out the silences that a fault
// explains anyway.
func nearestChanges(observations []observation, focus moments, limit int) (all []nodeChange) {
	for _, o := range observations {
		name := ""
		if len(observations) > 1 {
			name = o.name + ": "
		}
		for _, l := range o.lanes {
			for i := range l.changes {
				if !l.changes[i].isSilent {
					all = append(all, nodeChange{&l.changes[i], l.node, name + l.changes[i].news})
				}
			}
		}
	}
	slices.SortStableFunc(all, func(a, b nodeChange) int { return cmp.Compare(focus.distance(a.at), focus.distance(b.at)) })
	return all[:min(len(all), limit)]
}

// failedCheck returns the check of an observation that a failure reports; -1 if there is none. A scripted test runs on after it.
func failedCheck(all []Event, own []int, failed int) int {
	for _, i := range own {
		if e := &all[i]; e.Kind == events.Check && all[failed].Kind == events.Said && strings.Contains(all[failed].Text, firstLine(e.What)) {
			return i
		}
	}
	return -1
}
