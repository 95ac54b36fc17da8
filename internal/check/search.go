package check

import (
	"context"
	"hash/maphash"
	"math"
	"reflect"
	"runtime"

	"github.com/anishathalye/porcupine"
)

// A position is a state of the search.
//
// Placing an unanswered write is a guess, and each possible guess doubles the cost of a plain
// search. But if a valid order exists, then so does an order from which no guess can be removed,
// and in which equal guesses come in call order. So it is safe to look only for such orders.
type position[S comparable] struct {
	state   S
	guesses int    // the number of guesses since an answer last depended on a guess
	without S      // the state without the last guess; zero if guesses is 0
	twins   string // a bit for each placed guess that has an equal successor
	done    bool   // all answered operations are placed; the remaining writes never happened
}

// A move is an operation as the search sees it.
type move[In, Out comparable] struct {
	*Op[In, Out]     // nil for the end of the history
	bit, after   int // its bit in position.twins, and the bit of its equal predecessor; 0 for none
}

const (
	unlimited = math.MaxInt
	// entrySize is roughly what porcupine needs to remember a position, in bytes, besides the
	// position itself and one bit for each operation.
	entrySize = 192
)

// search looks for an order of ops with at most maxGuesses unconfirmed guesses at a time. ops are in
// order of call. The verdict is Unknown if ctx ends, if it needs more than budget bytes, or if
// the only orders that are left make the model panic.
func (m Model[S, In, Out]) search(ctx context.Context, ops []Op[In, Out], maxGuesses, budget int) Verdict {
	v, _ := m.searchPartial(ctx, ops, maxGuesses, budget)
	return v
}

// searchPartial is like search. If only the model's panics have prevented a verdict, it also returns the first.
func (m Model[S, In, Out]) searchPartial(ctx context.Context, ops []Op[In, Out], maxGuesses, budget int) (_ Verdict, blocker *Undefined) {
	if ctx.Err() != nil {
		return Unknown, nil
	}
	history, bits := moves(ops)
	start := &position[S]{state: m.Init, twins: string(make([]byte, bits/8+1))}
	fixed := entrySize + int(reflect.TypeFor[position[S]]().Size()) + len(ops)/8 + len(start.twins)
	charged, gaveUp, seed := 0, false, maphash.MakeSeed()
	// Porcupine's own timeout would return while its goroutine still calls the model.
	found := checkOperations(porcupine.Model{
		Init: func() any { return start },
		Step: func(state, in, _ any) (bool, any) {
			if gaveUp {
				return false, nil
			}
			from, o := state.(*position[S]), in.(*move[In, Out])
			to, ok, undefined := m.advance(from, o, maxGuesses)
			if undefined && blocker == nil {
				blocker = m.undefined(from.state, o.In)
			}
			if !ok {
				return false, nil
			}
			gaveUp = budget <= 0 || ctx.Err() != nil
			charged = fixed + growth(from.state, to.state) + growth(from.without, to.without)
			budget -= charged
			return true, new(to)
		},
		Equal: func(a, b any) bool {
			same := *a.(*position[S]) == *b.(*position[S])
			if same {
				budget += charged // it is not stored twice
			}
			return same
		},
		Hash: func(state any) uint64 { return maphash.Comparable(seed, *state.(*position[S])) },
	}, history)
	switch {
	case found:
		return Valid, nil
	case gaveUp:
		return Unknown, nil
	case blocker != nil:
		return Unknown, blocker
	}
	return Invalid, nil
}

// checkOperations is porcupine.CheckOperations, except that it exits the calling goroutine if a step exits
// porcupine's. Porcupine would wait for that goroutine forever.
func checkOperations(m porcupine.Model, history []porcupine.Operation) bool {
	result, step := make(chan bool), m.Step
	m.Step = func(state, in, out any) (bool, any) {
		returned := false
		defer func() {
			if !returned {
				close(result)
			}
		}()
		ok, next := step(state, in, out)
		returned = true
		return ok, next
	}
	go func() { result <- porcupine.CheckOperations(m, history) }()
	found, ok := <-result
	if !ok {
		runtime.Goexit()
	}
	return found
}

// growth estimates the bytes that a step allocated: a string that got longer is probably a copy.
func growth[S comparable](from, to S) int {
	before, _ := any(from).(string)
	if after, _ := any(to).(string); before != "" && len(after) > len(before) {
		return len(after)
	}
	return 0
}

// moves translates ops for porcupine, and returns the highest bit of position.twins.
func moves[In, Out comparable](ops []Op[In, Out]) (history []porcupine.Operation, bits int) {
	history = make([]porcupine.Operation, 0, len(ops)+1)
	last := make(map[In]*move[In, Out])
	for i := range ops {
		o := &move[In, Out]{Op: &ops[i]}
		end := int64(o.Return)
		if !o.Known {
			end = math.MaxInt64
			if reflect.ValueOf(&o.In).Elem().Comparable() { // an interface may hold a slice
				if twin := last[o.In]; twin != nil {
					bits++
					twin.bit, o.after = bits, bits
				}
				last[o.In] = o
			}
		}
		history = append(history, porcupine.Operation{Input: o, Call: int64(o.Call), Return: end})
	}
	return append(history, porcupine.Operation{Input: new(move[In, Out]), Call: math.MaxInt64, Return: math.MaxInt64}), bits
}

// advance places o next, and reports whether that is legal and worth pursuing. undefined says that the model has panicked.
func (m Model[S, In, Out]) advance(from *position[S], o *move[In, Out], maxGuesses int) (to position[S], ok, undefined bool) {
	if from.done || o.Op == nil {
		return position[S]{done: true}, true, false
	}
	if !o.Known && (from.guesses == maxGuesses || o.after > 0 && from.twins[o.after/8]&(1<<(o.after%8)) == 0) {
		return to, false, false
	}
	next, out, defined := m.try(from.state, o.In)
	if !defined {
		return to, false, true
	}
	if o.Known && out != o.Out || !o.Known && next == from.state {
		return to, false, false
	}
	to = position[S]{state: next, twins: from.twins}
	if from.guesses > 0 {
		switch without, out, defined := m.try(from.without, o.In); {
		case !defined, o.Known && out != o.Out: // this operation needs the guess
		case without == next: // the guess has left no trace
			return to, false, false
		default:
			to.guesses, to.without = from.guesses, without
		}
	}
	if !o.Known {
		to.guesses, to.without = from.guesses+1, from.state
	}
	if o.bit > 0 {
		twins := []byte(to.twins)
		twins[o.bit/8] |= 1 << (o.bit % 8)
		to.twins = string(twins)
	}
	return to, true, false
}
