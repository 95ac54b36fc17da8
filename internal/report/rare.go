package report

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/stack"
)

// This file finds the log lines that are unusual for a test. The cause of an anomaly seldom shares a word with it.

const (
	maxRareLines = 6
	// A line is rare if the test has no more than rareCount of its form, or no more than one in rareShare.
	rareCount = 8
	rareShare = 20
)

// rareLines returns the rarest log lines of an interval, as indexes in all. Of equally rare ones it prefers the later.
func rareLines(all []Event, own []int, since, until time.Duration) []int {
	var lines []int
	forms := make(map[int]string)
	counts := make(map[string]int)
	total := 0
	for _, i := range slices.Backward(own) {
		e := &all[i]
		if e.Kind != events.Log || stack.IsTraceLine(e.Text) {
			continue
		}
		form := formOf(e.Text)
		counts[form]++
		total++
		if form != "" && since <= e.At && e.At <= until {
			lines = append(lines, i)
			forms[i] = form
		}
	}
	lines = slices.DeleteFunc(lines, func(i int) bool { return counts[forms[i]] > max(rareCount, total/rareShare) })
	if len(lines) == 0 {
		return nil
	}
	// The last one keeps its place. If the bug is that something happens twice, its line is not the rarest.
	slices.SortStableFunc(lines[1:], func(i, j int) int { return cmp.Compare(counts[forms[i]], counts[forms[j]]) })
	return varied(lines, maxRareLines, mostAlike, func(i int) string { return forms[i] })
}

// formOf returns what the lines of one log statement are likely to share: the words without digits.
func formOf(line string) string {
	hasDigit := func(word string) bool { return strings.ContainsFunc(word, unicode.IsDigit) }
	return strings.Join(slices.DeleteFunc(words(line), hasDigit), " ")
}

// varied returns up to limit items of a ranking, and up to perKind of one kind. Each kind gets a turn before any gets another.
func varied[T any, K comparable](ranking []T, limit, perKind int, kindOf func(T) K) []T {
	turns := make([][]T, perKind)
	taken := make(map[K]int)
	for _, item := range ranking {
		kind := kindOf(item)
		if n := taken[kind]; n < perKind {
			turns[n] = append(turns[n], item)
			taken[kind]++
		}
	}
	items := slices.Concat(turns...)
	return items[:min(len(items), limit)]
}
