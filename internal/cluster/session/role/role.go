// Package role finds the one node that holds a role, such as the leader, by asking all nodes at once.
package role

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/fault/clock/realtime"
	"github.com/distkit/dist/internal/sys/sleep"
)

const (
	// Timeout limits a wait for a holder, unless the test has set a deadline.
	Timeout = 30 * time.Second
	// interval is the pause between two questions to one node.
	interval = 10 * time.Millisecond
	// grace is how long a yes waits for the nodes that have not answered yet. One of them may say yes too, or may be cut off.
	grace = 150 * time.Millisecond
	// askTimeout limits one question, so that a connection that a fault has broken does not hide a node for good.
	askTimeout = 2 * time.Second
)

// ErrVacant is wrapped by the error of a search in which no node, or more than one, has claimed the role.
var ErrVacant = errors.New("no single node holds the role")

// ErrDown is the answer of a node that is not running.
var ErrDown = errors.New("it is down")

// ErrPaused is the answer of a node that the test has paused.
var ErrPaused = errors.New("it is paused")

// ErrSpare is the answer of an embedded node that a harness has not needed.
var ErrSpare = errors.New("it has no server")

// A Candidate is a node that may hold the role.
type Candidate struct {
	Name string
	Ask  func(context.Context) (bool, error)
}

// An answer is the result of one question.
type answer struct {
	from    int
	holds   bool
	err     error
	outcome catch.Outcome
}

// Await asks the candidates again and again, and returns the index of the only one that says yes. It gives up when ctx ends or,
// if once is set, when all have answered. The error then lists their latest answers. A panic of Ask is raised again in the caller.
func Await(ctx context.Context, candidates []Candidate, once bool) (holder int, err error) {
	answers, stop := poll(ctx, candidates)
	defer stop()
	latest := make([]*answer, len(candidates))
	silent := time.After(realtime.Local(grace)) // nil once the silent nodes count as absent
	for {
		hasAll := !slices.Contains(latest, nil)
		if i, ok := onlyYes(latest); ok && (hasAll || silent == nil) {
			return i, nil
		}
		if once && hasAll {
			return 0, vacant(candidates, latest)
		}
		select {
		case a := <-answers:
			a.raise()
			if sleep.HasEnded(ctx) { // the question may have been interrupted, which is not a no
				latest[a.from] = cmp.Or(latest[a.from], &a)
				return 0, vacant(candidates, latest)
			}
			latest[a.from] = &a
		case <-silent:
			silent = nil
		case <-ctx.Done():
			return 0, vacant(candidates, latest)
		}
	}
}

// Patiently calls find again for as long as it returns ErrVacant, until ctx ends or Timeout has passed.
func Patiently[Node any](ctx context.Context, find func(context.Context) (Node, error)) (Node, error) {
	giveUp := time.After(realtime.Local(Timeout))
	for {
		n, err := find(ctx)
		if !errors.Is(err, ErrVacant) {
			return n, err
		}
		select {
		case <-time.After(realtime.Local(interval)):
		case <-giveUp:
			return n, err
		case <-ctx.Done():
			return n, ctx.Err()
		}
	}
}

// poll questions each candidate on a goroutine of its own. stop waits briefly for them, because Ask may read what the caller
// changes next, but may also be stuck.
func poll(ctx context.Context, candidates []Candidate) (_ <-chan answer, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	answers := make(chan answer)
	var wg sync.WaitGroup
	for i, c := range candidates {
		wg.Go(func() {
			for ctx.Err() == nil {
				ask(ctx, c, i, answers)
				select {
				case <-time.After(realtime.Local(interval)):
				case <-ctx.Done():
				}
			}
		})
	}
	return answers, func() {
		cancel()
		done := make(chan struct{})
		go func() {
			wg.Wait()
			close(done)
		}()
		select {
		case <-done:
		case <-time.After(realtime.Local(interval)):
		}
	}
}

// ask puts one question, and sends the answer unless ctx ends first.
func ask(ctx context.Context, c Candidate, index int, answers chan<- answer) {
	limited, cancel := context.WithTimeout(ctx, realtime.Local(askTimeout))
	defer cancel()
	a := answer{from: index}
	catch.Call(func() { a.holds, a.err = c.Ask(limited) }, func(o catch.Outcome) {
		if a.outcome = o; o.Goexit {
			a.err = errors.New("the function of the role has stopped its goroutine, as t.Fatal does: return an error instead")
		}
		select {
		case answers <- a:
		case <-ctx.Done():
		}
	})
}

// raise repeats the panic of a question, if there was one.
func (a *answer) raise() {
	switch p := a.outcome.Panic; {
	case p == nil:
	case misuse.Recovered(p) != nil:
		misuse.Panic(p)
	default:
		panic(fmt.Sprintf("%v\n\n%s", p, a.outcome.Stack))
	}
}

func (a *answer) isYes() bool { return a != nil && a.holds && a.err == nil }

// onlyYes returns the index of the yes among the answers, if there is exactly one.
func onlyYes(answers []*answer) (int, bool) {
	i := slices.IndexFunc(answers, (*answer).isYes)
	return i, i >= 0 && !slices.ContainsFunc(answers[i+1:], (*answer).isYes)
}

func vacant(candidates []Candidate, answers []*answer) error {
	var lines strings.Builder
	for i, a := range answers {
		said := "no"
		switch {
		case a == nil:
			said = "no answer"
		case a.err != nil:
			said = a.err.Error()
		case a.holds:
			said = "yes"
		}
		fmt.Fprintf(&lines, "\n%s: %s", candidates[i].Name, said)
	}
	return fmt.Errorf("%w:%s", ErrVacant, lines.String())
}
