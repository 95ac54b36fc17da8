package hang

import (
	"fmt"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
)

// Stuck returns one line for goroutines that are stuck for good:
//
//	leaked on node-1: kv.watch waits to send on a channel at kv.go:12 (3 goroutines, started at kv.go:9)
func Stuck(s facts.Stuck) string {
	text := s.Kind.String()
	if s.Node != "" {
		text += " on " + s.Node
	}
	verb := waitKinds[rankOf(stack.Goroutine{Status: s.Wait})].verb
	text += fmt.Sprintf(": %s %s at %s", stack.DisplayName(s.Function), verb, s.Place)
	switch {
	case s.Count > 1 && s.Started != "":
		text += fmt.Sprintf(" (%d goroutines, started at %s)", s.Count, s.Started)
	case s.Count > 1:
		text += fmt.Sprintf(" (%d goroutines)", s.Count)
	case s.Started != "":
		text += fmt.Sprintf(" (started at %s)", s.Started)
	}
	return text
}
