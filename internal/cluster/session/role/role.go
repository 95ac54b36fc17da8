// Package role finds the one node that holds a role, such as the leader, by asking all nodes at once.
package role

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/poll"
	"github.com/distkit/dist/internal/fault/clock/realtime"
	"github.com/distkit/dist/internal/sys/sleep"
)

// Timeout limits a wait for a holder, unless the test has set a deadline.
const Timeout = 30 * time.Second

// ErrVacant is wrapped by the error of a search in which no node, or more than one, has claimed the role.
var ErrVacant = errors.New("no single node holds the role")

// A Candidate is a node that may hold the role.
type Candidate struct {
	Name string
	Ask  func(context.Context) (bool, error)
}

// An answer says whether a candidate holds the role.
type answer = poll.Answer[bool]

// Await asks the candidates again and again, and returns the index of the only one that says yes. It gives up when ctx ends or,
// if once is set, when all have answered. The error then lists their latest answers. A panic of Ask is raised again in the caller.
func Await(ctx context.Context, candidates []Candidate, once bool) (holder int, err error) {
	poller := poll.New(len(candidates), func(ctx context.Context, i int) (bool, error) { return candidates[i].Ask(ctx) })
	defer poller.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	latest := make([]*answer, len(candidates))
	for {
		answers := poller.Round(ctx, nil)
		hasEnded := sleep.HasEnded(ctx)
		for _, a := range answers {
			a.Raise()
			if mayBeInterrupted := hasEnded && a.Err != nil; !mayBeInterrupted || latest[a.Node] == nil { // which is not a no
				latest[a.Node] = &a
			}
		}
		if i, ok := onlyYes(latest); ok && !hasEnded {
			return i, nil
		}
		if hasEnded || once && !slices.Contains(latest, nil) || sleep.For(ctx, realtime.Local(poll.Interval)) != nil {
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
		case <-time.After(realtime.Local(poll.Interval)):
		case <-giveUp:
			return n, err
		case <-ctx.Done():
			return n, ctx.Err()
		}
	}
}

func isYes(a *answer) bool { return a != nil && a.Value && a.Err == nil }

// onlyYes returns the index of the yes among the answers, if there is exactly one.
func onlyYes(answers []*answer) (int, bool) {
	i := slices.IndexFunc(answers, isYes)
	return i, i >= 0 && !slices.ContainsFunc(answers[i+1:], isYes)
}

func vacant(candidates []Candidate, answers []*answer) error {
	var lines strings.Builder
	for i, a := range answers {
		said := "no"
		switch {
		case a == nil:
			said = "no answer"
		case a.Err != nil:
			said = a.Err.Error()
		case a.Value:
			said = "yes"
		}
		fmt.Fprintf(&lines, "\n%s: %s", candidates[i].Name, said)
	}
	return fmt.Errorf("%w:%s", ErrVacant, lines.String())
}
