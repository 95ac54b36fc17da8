package sweep

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/search/exchange"
	"github.com/distkit/dist/internal/session/scope"
)

// envExchange is the variable that selects targets: "all", or one target as WAY:KEY:SWEEP.
const (
	envExchange = "DIST_EXCHANGE"
	everything  = "all"
)

// A selection is what envExchange asks of a sweep.
type selection struct {
	all bool
	way exchange.Way
	key exchange.Key
}

func (s selection) isReplay() bool { return s.way != "" }

// selectionOf returns the selection for a test's nth sweep.
func selectionOf(n int) (selection, error) {
	value := os.Getenv(envExchange)
	if value == "" || value == everything {
		return selection{all: value == everything}, nil
	}
	way, rest, _ := strings.Cut(value, ":")
	keyText, numberText, _ := strings.Cut(rest, ":")
	key, ok := exchange.ParseKey(keyText)
	number, err := strconv.Atoi(numberText)
	switch {
	case !ok || err != nil || !slices.Contains(exchange.Ways, exchange.Way(way)):
		return selection{}, fmt.Errorf("%s=%q names no exchange: copy the command from a failure, set it to %s, or unset it", envExchange, value, everything)
	case number != n:
		return selection{}, nil
	}
	return selection{way: exchange.Way(way), key: key}, nil
}

// replayCommand returns the command that selects only one run.
func (s *sweep) replayCommand(kind string, key fmt.Stringer) string {
	return fmt.Sprintf("%s=%s:%v:%d %s", envExchange, kind, key, s.number, scope.Identify(s.t).Command())
}
