package exchange

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/unused"
	"github.com/distkit/dist/internal/sweep/exchange/order"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// envExchange is the variable that selects targets: "all", one target as WAY:KEY:SWEEP, or one order as order:KEY:SWEEP.
const (
	envExchange = "DIST_EXCHANGE"
	everything  = "all"
	orderKind   = "order"
)

var errOtherSweep = errors.New(envExchange + " is from a sweep of another kind, so the test has changed since: unset it")

// A selection is what envExchange asks of a sweep.
type selection struct {
	all   bool
	way   tap.Way
	key   tap.Key
	order *order.Order // nil unless one is selected
}

// isReplay reports whether a target is selected.
func (s selection) isReplay() bool { return s.way != "" }

// selectionOf returns the selection for a test's nth sweep.
func selectionOf(n int) (selection, error) {
	value := os.Getenv(envExchange)
	if value == "" || value == everything {
		unused.Exchange.Use()
		return selection{all: value == everything}, nil
	}
	kind, rest, _ := strings.Cut(value, ":")
	keyText, numberText, _ := strings.Cut(rest, ":")
	chosen, ok := parseSelection(kind, keyText)
	number, err := strconv.Atoi(numberText)
	switch {
	case !ok || err != nil:
		return selection{}, fmt.Errorf("%s=%q names no exchange: copy the command from a failure, set it to %s, or unset it", envExchange, value, everything)
	case number != n:
		return selection{}, nil
	}
	unused.Exchange.Use()
	return chosen, nil
}

func parseSelection(kind, keyText string) (_ selection, ok bool) {
	if kind == orderKind {
		o, ok := order.Parse(keyText)
		return selection{order: &o}, ok && o.Preemptions != nil
	}
	key, ok := tap.ParseKey(keyText)
	return selection{way: tap.Way(kind), key: key}, ok && slices.Contains(tap.Ways, tap.Way(kind))
}

// turnsOf returns the turns that a replay has to try for a key, the likeliest first.
func (s *sweep) turnsOf(key tap.Key) []*tap.Turn {
	turns := s.script.Find(key)
	if t := s.script.Substitute(key); t != nil && !slices.Contains(turns, t) {
		s.noteSubstitute(t.Exchange)
		return append([]*tap.Turn{t}, turns...)
	}
	return turns
}

// noteSubstitute says, once, that a replay has fallen back on an tap.Place, since an edit may also have put another command
// there. e may be nil.
func (s *sweep) noteSubstitute(e *tap.Exchange) {
	s.t.Helper()
	if e != nil && !s.substituted {
		s.substituted = true
		capture.Notef(s.t, "explore: the command that %s names has changed, perhaps only in a randomly generated name; replaying the command at the same position: %s",
			envExchange, s.Conceal(e.Label()))
	}
}

// replayCommand returns the command that selects only one run.
func (s *sweep) replayCommand(kind string, key fmt.Stringer) string {
	return scope.Identify(s.t).Command().With(envExchange, fmt.Sprintf("%s:%v:%d", kind, key, s.number)).String()
}
