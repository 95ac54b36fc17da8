package events

import (
	"encoding/json"
	"slices"
	"unicode/utf8"

	"github.com/distkit/dist/internal/text/secret"
)

// Limits on a line of the file. Longer strings and lists are cut.
const (
	maxLine  = 64 << 10
	maxShort = 1 << 10  // bytes of a name, in its JSON encoding
	maxLong  = 8 << 10  // bytes of a text
	maxItem  = 64       // bytes of a name in a list
	maxMany  = 64       // names in a list
	maxPairs = 1024     // a longer list is omitted entirely: a partial list would imply that the other links are not cut
	maxCuts  = 16 << 10 // bytes; likewise
	maxOp    = 16 << 10 // bytes; likewise
	cutMark  = "…"
)

// mask hides the secrets in the event's texts. It comes before cut, which could leave a secret unrecognizable.
func (e *Event) mask() {
	for _, s := range [...]*string{&e.What, &e.Text, &e.Error, &e.Reason, &e.In, &e.Out} {
		if *s != "" {
			*s = secret.Mask(*s)
		}
	}
}

// cut returns the event as it is written to its line, with oversized fields cut.
func (e Event) cut() Event {
	for _, s := range [...]*string{&e.Test, &e.Cluster, &e.Node, &e.Peer, &e.What, &e.Outcome, &e.Code, &e.File} {
		*s = cut(*s, maxShort)
	}
	for _, s := range [...]*string{&e.Text, &e.Error, &e.Reason} {
		*s = cut(*s, maxLong)
	}
	name := func(s string) string { return cut(s, maxItem) }
	e.Nodes, e.Addrs = cutAll(e.Nodes, maxMany, name), cutAll(e.Addrs, maxMany, name)
	if len(e.Pairs) > maxPairs {
		e.Pairs = nil
	}
	e.Pairs = cutAll(e.Pairs, maxPairs, func(p [2]string) [2]string { return [2]string{cut(p[0], maxItem/2), cut(p[1], maxItem/2)} })
	size := 0
	for _, c := range e.Cuts {
		size += len(c[0]) + len(c[1]) + len(`["",""],`)
	}
	if size > maxCuts {
		e.Cuts = nil
	}
	if len(e.Op) > maxOp || e.Op != nil && !json.Valid(e.Op) {
		e.Op = nil
	}
	return e
}

// cutAll applies cut to the first most elements of a list, and drops the rest. It does not modify the caller's list.
func cutAll[T comparable](list []T, most int, cut func(T) T) []T {
	list = list[:min(len(list), most)]
	if slices.ContainsFunc(list, func(v T) bool { return cut(v) != v }) {
		list = slices.Clone(list)
		for i, v := range list {
			list[i] = cut(v)
		}
	}
	return list
}

// cut shortens a string whose JSON encoding takes more than most bytes.
func cut(s string, most int) string {
	const widest = 6 // bytes of JSON for a byte: \u001b
	if len(s) <= most/widest {
		return s
	}
	for i, c := range s {
		switch {
		case c == '"', c == '\\':
			most -= 2
		case c < ' ', c == utf8.RuneError, c == '\u2028', c == '\u2029':
			most -= widest
		default:
			most -= utf8.RuneLen(c)
		}
		if most < 0 {
			return s[:i] + cutMark
		}
	}
	return s
}
