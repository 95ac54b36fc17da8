package control

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
)

// An absence is a participant, a node or the test, that is missing at a barrier.
type absence struct {
	name  string
	known []string  // what is known without asking the node
	ask   *endpoint // nil if it has nothing to add
}

// attendance returns the error of a barrier's round, with Missing unset, and the absences that explain the error best. b.mu is
// held.
func (b *barriers) attendance(bar *barrier) (*nodeproto.BarrierError, []absence) {
	r := bar.round
	e := &nodeproto.BarrierError{Name: bar.name, Arrived: []string{}}
	var missing, causes, consequences []absence // causes and consequences are nodes whose functions have returned
	exited := false
	for i, m := range b.members {
		name, p := m.node.Name(), r.processes[i]
		if r.waiting[i] > 0 && p.Running() {
			e.Arrived = append(e.Arrived, name)
			continue
		}
		if !b.expects(r, i) {
			continue
		}
		switch returned := b.returned(r, i); {
		case !p.Running():
			a := absence{name: name, ask: m}
			if r.waiting[i] > 0 || bar.gaveUp[i] {
				a.known = append(a.known, "it had arrived")
			}
			if m.node.Current().Running() {
				a.known = append(a.known, "it was restarted meanwhile")
			}
			missing, exited = append(missing, a), true
		case returned.text == "":
			missing = append(missing, absence{name, b.elsewhere(bar, i), m})
		case returned.consequence:
			consequences = append(consequences, absence{name, []string{returned.text}, nil})
		default:
			causes = append(causes, absence{name, []string{returned.text}, nil})
		}
	}
	if r.waiting[theTest] > 0 {
		e.Arrived = append(e.Arrived, nodeproto.TheTest)
	} else if bar.joined {
		known := b.elsewhere(bar, theTest)
		if known == nil {
			known = []string{"it has not called Cluster.Barrier"}
		}
		missing = append(missing, absence{nodeproto.TheTest, known, nil})
	}
	switch { // if a function has returned, report only that: the other nodes might still have arrived
	case exited:
	case causes != nil:
		return e, causes
	case consequences != nil:
		return e, consequences
	}
	return e, missing
}

// elsewhere returns what the barriers know about a participant that is not at bar. b.mu is held.
func (b *barriers) elsewhere(bar *barrier, who int) (known []string) {
	for _, other := range b.named {
		if other != bar && other.round != nil && other.round.waiting[who] > 0 {
			known = append(known, fmt.Sprintf("it is waiting at barrier %q", other.name))
		}
	}
	slices.Sort(known)
	if bar.gaveUp[who] {
		known = slices.Insert(known, 0, "it arrived, but gave up")
	}
	return known
}

// locateTimeout is how long a node may take to say where it is, while others wait for it.
const locateTimeout = time.Second

// locate asks the absent nodes where they are, all at once.
func locate(ctx context.Context, absent []absence) []nodeproto.Missing {
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	missing := make([]nodeproto.Missing, len(absent))
	var wg sync.WaitGroup
	for i, a := range absent {
		wg.Go(func() {
			var where []string
			if a.ask != nil {
				where, missing[i].Stack = a.ask.whereabouts(ctx)
			}
			missing[i].Node, missing[i].Reason = a.name, strings.Join(append(a.known, where...), "; ")
		})
	}
	wg.Wait()
	return missing
}
