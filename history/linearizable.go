package history

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"maps"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/distkit/dist/internal/capture"
)

// Linearizable ends the clients, and fails the test unless one copy of the data could have
// answered as the clients were answered: by doing each operation at one moment between its call
// and its answer.
//
// step says what an operation makes of a state, and its answer. The state before all operations is
// the zero S. key takes a history apart into parts that have nothing to do with each other, such
// as the keys of a store; each part has a state of its own. With a nil key there is one part.
//
// The search is exponential in the number of operations that overlap. A check has one minute and
// about 1 GiB of memory. One that needs more fails the test, and says so: have more keys, fewer
// clients, or fewer writes whose outcome is unknown.
func Linearizable[S, In, Out comparable](h *History[In, Out], key func(In) string, step func(S, In) (S, Out)) {
	h.t.Helper()
	check(h, key, step, limits{time: time.Minute, memory: 1 << 30})
}

// Limits are what a check may cost.
type limits struct {
	time   time.Duration
	memory int // bytes
}

func check[S, In, Out comparable](h *History[In, Out], key func(In) string, step func(S, In) (S, Out), most limits) {
	h.t.Helper()
	h.Stop()
	all := h.Operations()
	parts := make(map[string][]Operation[In, Out])
	answered := 0
	for _, o := range all {
		if o.Known {
			answered++
		}
		k := ""
		if key != nil {
			k = key(o.In)
		}
		parts[k] = append(parts[k], o)
	}
	if answered == 0 {
		h.t.Errorf("history: nobody has answered any of %s, so there is nothing to check", count(len(all), "operation"))
		return
	}

	// As many parts are searched at a time as there are processors.
	processors := runtime.GOMAXPROCS(0)
	most.memory /= processors
	until := time.Now().Add(most.time)
	var (
		work   sync.WaitGroup
		turns  = make(chan struct{}, processors)
		mu     sync.Mutex
		failed = make(map[string]failure[In, Out]) // by key
	)
	for k, part := range parts {
		turns <- struct{}{}
		work.Go(func() {
			defer func() { <-turns }()
			if f := search(part, step, until, most); f.why != "" {
				mu.Lock()
				defer mu.Unlock()
				failed[k] = f
			}
		})
	}
	work.Wait()

	if len(failed) == 0 {
		capture.Notef(h.t, "history: one copy could have answered %s so; the outcome of %d is unknown", count(len(all), "operation"), len(all)-answered)
		return
	}
	for i, k := range slices.Sorted(maps.Keys(failed)) {
		if i == shownMost {
			h.t.Errorf("history: and %d more of %d parts", len(failed)-i, len(parts))
			break
		}
		h.t.Errorf("history: %s%s", label(k), failed[k].why)
		h.record(failed[k].rest)
	}
}

// A failure says why no single copy could have answered as one part of a history has it.
type failure[In, Out comparable] struct {
	why     string               // "": one could
	unknown bool                 // whether one could is not known
	rest    []Operation[In, Out] // those that contradict each other
}

// search looks for an order in which one copy could have answered so.
func search[S, In, Out comparable](part []Operation[In, Out], step func(S, In) (S, Out), until time.Time, most limits) failure[In, Out] {
	// Writes whose outcome is unknown make the search long, and most of them never happened. Without those
	// that no answer shows there is an order in most histories.
	likely := withoutUnseen(part, step)
	f := order(likely, step, until, most)
	if f.why == "" || len(likely) == len(part) {
		return f
	}
	all := order(part, step, until, most)
	if all.unknown && !f.unknown {
		f.why += fmt.Sprintf("\n(%s that nobody has answered, and whose effect nobody has seen, left out)", count(len(part)-len(likely), "write"))
		return f
	}
	return all
}

// mostPairs is how many pairs of operations withoutUnseen looks at.
const mostPairs = 10_000_000

// withoutUnseen leaves out writes that have no answer, and of which no answer of others shows a
// trace: as it would be if only the write had happened before, and not if nothing had.
func withoutUnseen[S, In, Out comparable](part []Operation[In, Out], step func(S, In) (S, Out)) []Operation[In, Out] {
	var zero S
	unknown := 0
	for _, o := range part {
		if !o.Known {
			unknown++
		}
	}
	if unknown*len(part) > mostPairs {
		return part
	}
	return slices.DeleteFunc(slices.Clone(part), func(w Operation[In, Out]) bool {
		if w.Known {
			return false
		}
		after, _ := step(zero, w.In)
		return !slices.ContainsFunc(part, func(o Operation[In, Out]) bool {
			if !o.Known || o.Return < w.Call {
				return false
			}
			_, with := step(after, o.In)
			_, without := step(zero, o.In)
			return o.Out == with && with != without
		})
	})
}

// order looks for an order of these operations.
func order[S, In, Out comparable](part []Operation[In, Out], step func(S, In) (S, Out), until time.Time, most limits) failure[In, Out] {
	gaveUp := func(with string) failure[In, Out] {
		return failure[In, Out]{unknown: true, why: fmt.Sprintf(
			"not checked: an order of %s was neither found nor ruled out %s. Have more keys, fewer clients, or fewer unknown outcomes", count(len(part), "operation"), with)}
	}
	inTime := fmt.Sprintf("within %v", most.time)
	left := time.Until(until)
	if left <= 0 {
		return gaveUp(inTime)
	}
	ops := make([]porcupine.Operation, len(part))
	for i, o := range part {
		ops[i] = porcupine.Operation{ClientId: o.Client, Input: o.In, Call: int64(o.Call), Output: i, Return: int64(o.Return)}
		if !o.Known {
			ops[i].Return = math.MaxInt64 // it may yet happen
		}
	}

	// The search remembers each state that it comes to, with the set of operations that led there.
	room := most.memory / (rememberedSize + len(part)/8)
	seed := maphash.MakeSeed()
	model := porcupine.Model{
		Init: func() any { var zero S; return zero },
		Step: func(state, in, i any) (bool, any) {
			if room <= 0 {
				return false, state // ends the search
			}
			next, want := step(state.(S), in.(In))
			o := &part[i.(int)]
			if o.Known && o.Out != want {
				return false, state
			}
			room--
			return true, next
		},
		Equal: func(a, b any) bool {
			if a.(S) != b.(S) {
				return false
			}
			room++ // the search has been here
			return true
		},
		Hash: func(state any) uint64 { return maphash.Comparable(seed, state.(S)) },
	}
	switch result := porcupine.CheckOperationsTimeout(model, ops, left); {
	case result == porcupine.Ok:
		return failure[In, Out]{}
	case result == porcupine.Unknown:
		return gaveUp(inTime)
	case room <= 0:
		return gaveUp(fmt.Sprintf("with %d MiB of memory", most.memory>>20))
	}

	// Once more, for how far an order goes: to write that down takes time.
	room = most.memory / (rememberedSize + len(part)/8)
	_, info := porcupine.CheckOperationsVerbose(model, ops, max(time.Until(until), time.Second))
	return explain(part, step, longest(info))
}

// rememberedSize is what porcupine needs for a state that it remembers, in bytes, without one bit
// for each operation. Measured with states that are short strings.
const rememberedSize = 256

// longest returns the longest order that was found, as indexes.
func longest(info porcupine.LinearizationInfo) (order []int) {
	for _, part := range info.PartialLinearizations() {
		for _, o := range part {
			if len(o) > len(order) {
				order = o
			}
		}
	}
	return order
}

// explain names the first answer that has no place, and what one copy would have had by then, and of
// whom.
func explain[S, In, Out comparable](part []Operation[In, Out], step func(S, In) (S, Out), order []int) failure[In, Out] {
	var state S
	fits := make(map[int]bool)
	changed := -1
	for _, i := range order {
		before := state
		if state, _ = step(state, part[i].In); state != before {
			changed = i
		}
		fits[i] = true
	}
	var rest []Operation[In, Out]
	for i, o := range part {
		if !fits[i] && o.Known {
			rest = append(rest, o)
		}
	}
	slices.SortFunc(rest, func(a, b Operation[In, Out]) int { return cmp.Compare(a.Return, b.Return) })
	rest = rest[:min(len(rest), 1)] // the others come after it
	why := "no single copy could have answered so:" + list(rest)
	if changed >= 0 {
		why += fmt.Sprintf("\nbecause it had %+v by then, of:%s", state, list(part[changed:changed+1]))
		rest = append(rest, part[changed])
	} else {
		why += fmt.Sprintf("\nbecause nothing had been written by then that gives this answer; it had %+v", state)
	}
	return failure[In, Out]{why: why, rest: rest}
}
