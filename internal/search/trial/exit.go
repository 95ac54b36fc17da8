package trial

import (
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/finding"
)

// An Exit describes the exit of one process of a node, or a start that has failed.
type Exit struct {
	exit.Facts
	Node    string
	Summary string       // one line: "exit status 1: corrupt index"
	Down    finding.Span // until the node was ready again; To is 0 if it never was
	Failure Failure      // what the exit means unless it is forgiven
}

// Verdict judges the exit by the rules of a trial.
func (e Exit) Verdict() exit.Verdict { return exit.Trial.Judge(e.Facts) }

// Deprived reports whether the node has given up because the steps cut it off from a dependency.
func (e Exit) Deprived() bool { return exit.Trial.Deprived(e.Facts) }
