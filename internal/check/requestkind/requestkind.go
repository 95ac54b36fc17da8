// Package requestkind finds the kinds of request in a custom workload that never succeed. A workload.Spec does not name its
// kinds, so they are inferred: a kind is the requests that agree in a field that has only a few values.
package requestkind

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/distkit/dist/internal/failure/evidence"
)

// A Call is a request and its outcome.
type Call struct {
	In    any
	OK    bool
	Error string
	Fair  bool // only the request itself can explain a failure
}

const (
	maxFields = 64
	maxValues = 16 // a field with more is data, such as an ID
	// A field with this many names, or plain numbers, is taken to select the operation.
	fewNames   = 8
	fewNumbers = 4
	// A value of any other field counts only if the probability that all its calls failed by chance is below this.
	unlikely = 1e-4
)

// BrokenAfter is the number of fair calls after which a kind that has never succeeded counts as broken. It is high, since a kind may
// succeed only in some states of the system.
const BrokenAfter = 20

// A Kind is the calls that share a trait.
type Kind struct {
	trait
	met    bool
	failed []int // indexes of calls, until it is met
}

// Has reports whether a request is of the kind.
func (k *Kind) Has(in any) (has bool) {
	walk(reflect.ValueOf(&in).Elem(), "", maxDepth, func(t trait) { has = has || t.field == k.field && t.value == k.value })
	return has
}

// EvidenceItems returns an item for each kind among calls that have the same chance of success, such as all writes. Subjects begin
// with prefix. Of several unmet kinds that describe the same calls, only one is listed.
func EvidenceItems(prefix string, calls []Call) (list evidence.List) {
	met, failing := classify(calls, 2) // a single failure says little about a kind that is only inferred
	for _, k := range met {
		list = append(list, evidence.Request.Met(prefix+k.String()))
	}
	for _, k := range failing {
		fair, cause := 0, evidence.Chance
		for _, i := range k.failed {
			if calls[i].Fair {
				fair++
			}
		}
		if fair >= BrokenAfter {
			cause = evidence.Always
		}
		last := calls[k.failed[len(k.failed)-1]]
		list = append(list, evidence.Request.Unmet(prefix+k.String(), cause, fmt.Sprintf("never succeeded (last error: %s)", last.Error)))
	}
	return list
}

// Failing returns the kinds that are worth more calls, since [EvidenceItems] lists them as unmet, or would after another failure.
func Failing(calls []Call) []*Kind {
	_, failing := classify(calls, 1)
	return failing
}

// classify returns the kinds that have succeeded, and those that have only failed, at least a number of times.
func classify(calls []Call, least int) (met, failing []*Kind) {
	failures := 0
	for _, c := range calls {
		if !c.OK {
			failures++
		}
	}
	var suspects []*Kind
	for _, values := range group(calls) {
		for _, k := range values {
			chance := math.Pow(float64(failures)/float64(len(calls)), float64(len(k.failed)))
			if k.met {
				met = append(met, k)
			} else if len(k.failed) >= least && (len(values) <= k.few || chance < unlikely) {
				suspects = append(suspects, k)
			}
		}
	}
	slices.SortStableFunc(suspects, func(a, b *Kind) int { return cmp.Or(len(b.failed)-len(a.failed), b.few-a.few) })
	listed := make([]bool, len(calls))
	for _, k := range suspects {
		if !slices.ContainsFunc(k.failed, func(i int) bool { return !listed[i] }) {
			continue
		}
		for _, i := range k.failed {
			listed[i] = true
		}
		failing = append(failing, k)
	}
	return met, failing
}

// group returns the kinds of each field that has at most maxValues.
func group(calls []Call) (fields [][]*Kind) {
	index := make(map[field]int)
	for i, c := range calls {
		walk(reflect.ValueOf(&c.In).Elem(), "", maxDepth, func(t trait) {
			f, ok := index[t.field]
			if !ok {
				if len(fields) == maxFields {
					return
				}
				f, fields = len(fields), append(fields, nil)
				index[t.field] = f
			}
			if len(fields[f]) > maxValues {
				return
			}
			at := slices.IndexFunc(fields[f], func(k *Kind) bool { return k.value == t.value })
			if at < 0 {
				at, fields[f] = len(fields[f]), append(fields[f], &Kind{trait: t})
			}
			if k := fields[f][at]; c.OK {
				k.met = true
			} else if !k.met {
				k.failed = append(k.failed, i)
			}
		})
	}
	return slices.DeleteFunc(fields, func(values []*Kind) bool { return len(values) > maxValues })
}
