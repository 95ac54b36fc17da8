package workload

import (
	"math/rand/v2"
	"strconv"

	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
)

// keys manages the keys of Register and Append. A few keys are active at a time; a retired key is
// only read. The history records the keys' numbers.
type keys struct {
	prefix  string
	all     []*key // by number
	active  []*key
	written []*key // keys that may have been written, in the order of their first writes

	unread []*key // keys that the final read has yet to request
	left   int    // the number of keys that are unread or being read
}

type key struct {
	number oplog.Value
	listed bool // the key is in keys.written

	// These fields count an operation from the time it is called, and stop counting it if it has
	// definitely failed.
	writes, reads int
	unanswered    int // writes without a response
	busy          int // operations in progress

	last oplog.Value // for a register, the last value that a response has shown
}

func newKeys(active int) keys { return keys{prefix: newPrefix(), active: make([]*key, active)} }

func (ks *keys) name(number oplog.Value) string { return ks.prefix + strconv.Itoa(int(number)) }

// pick returns the active key in a slot. If that key is spent, it is first replaced with a new key.
func (ks *keys) pick(slot int, spent func(*key) bool) *key {
	if k := ks.active[slot]; k == nil || spent(k) {
		ks.active[slot] = &key{number: oplog.Value(len(ks.all)), last: oplog.Nil}
		ks.all = append(ks.all, ks.active[slot])
	}
	return ks.active[slot]
}

// revisit returns a random written key, preferring recent keys, or nil if no key was written.
func (ks *keys) revisit(r *rand.Rand) *key {
	n := len(ks.written)
	if n == 0 {
		return nil
	}
	if r.IntN(3) > 0 {
		return ks.written[n-1-r.IntN(min(n, 4*len(ks.active)))]
	}
	return ks.written[r.IntN(n)]
}

// step returns a step on a key, and counts it.
func (k *key) step(f oplog.Func, value oplog.Value) oplog.Step {
	s := oplog.Step{Func: f, Key: k.number, Value: value, Old: oplog.Nil}
	if k.busy++; s.Writes() {
		k.writes++
		k.unanswered++
	} else {
		k.reads++
	}
	return s
}

func (ks *keys) Done(_ *oplog.Log, op *oplog.Op) {
	for _, s := range op.Steps {
		k := ks.all[s.Key]
		k.busy--
		switch wrote := s.Writes() || s.Func == oplog.CASMiss; {
		case op.Final && op.Outcome == oplog.OK:
			ks.left--
		case op.Final:
			ks.unread = append(ks.unread, k)
		case !wrote && op.Outcome != oplog.OK:
			k.reads--
		case !wrote:
		case op.Outcome == oplog.Failed:
			k.writes--
			k.unanswered--
		default:
			if op.Outcome == oplog.OK {
				k.unanswered--
			}
			if !k.listed {
				k.listed, ks.written = true, append(ks.written, k)
			}
		}
	}
}

// The final read covers the latest finalKeys keys, and a sample of up to finalKeys earlier keys.
const finalKeys = 1000

func (ks *keys) Finish(clients.Recovery) {
	earlier := max(len(ks.written)-finalKeys, 0)
	for i, n := 0, min(earlier, finalKeys); i < n; i++ {
		ks.unread = append(ks.unread, ks.written[i*earlier/n])
	}
	ks.unread = append(ks.unread, ks.written[earlier:]...)
	ks.left = len(ks.unread)
}

// readNext returns the next operation of the final read.
func (ks *keys) readNext(f oplog.Func) []oplog.Step {
	if len(ks.unread) == 0 {
		return nil
	}
	k := ks.unread[len(ks.unread)-1]
	ks.unread = ks.unread[:len(ks.unread)-1]
	return []oplog.Step{k.step(f, oplog.Nil)}
}

func (ks *keys) Progress() (int, clients.Finality) {
	if ks.left > 0 {
		return -ks.left, clients.Unfinished
	}
	return 0, clients.Finished
}
