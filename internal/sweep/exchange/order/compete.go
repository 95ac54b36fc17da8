package order

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// This file finds out whether two requests compete for any data.

// mayChangeData reports whether a request's steps in one run may have changed some data for the id.
func mayChangeData(steps []*Step) bool {
	var all []*tap.Exchange
	for _, s := range steps {
		all = append(all, s.Exchange)
	}
	return slices.ContainsFunc(tap.SinceID(all), (*tap.Exchange).MayChangeData)
}

// ChangesData reports whether either request may change some data for the id.
func (p *Profile) ChangesData() bool { return p.behaviors[0].changes || p.behaviors[1].changes }

// minKey is the length from which a word is unlikely to be a counter that both clients happen to share.
const minKey = 8

// shareKey reports whether, in each sample, both requests send something that no other sample has, such as a key that the database
// has chosen.
func shareKey(samples []Sample) bool {
	var shared []map[string]bool // by sample
	census := make(map[string]int)
	for _, sample := range samples {
		keys := [2]map[string]bool{{}, {}}
		for _, s := range sample.Trace.Slices {
			for _, step := range s.Steps {
				for _, key := range keysOf(step.Text()) {
					keys[s.Request][key] = true
				}
			}
		}
		maps.DeleteFunc(keys[0], func(key string, _ bool) bool { return !keys[1][key] })
		for key := range keys[0] {
			census[key]++
		}
		shared = append(shared, keys[0])
	}
	return !slices.ContainsFunc(shared, func(keys map[string]bool) bool {
		maps.DeleteFunc(keys, func(key string, _ bool) bool { return census[key] > 1 })
		return len(keys) == 0
	})
}

// keysOf returns what may be a key in a request: a long word or, since keys may be binary, the whole text.
func keysOf(text string) []string {
	words := strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return append(slices.DeleteFunc(words, func(w string) bool { return len(w) < minKey }), text)
}
