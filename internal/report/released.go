package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/fault"
)

// Recordings of the first two releases have neither ops nor fault.done. This is the only code
// that gets the facts of a fault from its text.

// releasedOp reconstructs as much of an op as its band needs.
func releasedOp(e *Event) fault.Op {
	op := fault.Op{ID: int(e.ID), Kind: e.What, Both: strings.Contains(e.Text, "↔")}
	if e.Node != "" {
		op.Nodes = []string{e.Node}
	}
	if e.Peer != "" {
		op.Peers = []string{e.Peer}
	}
	if !strings.HasSuffix(e.Text, ": none") {
		op.Args = fault.Args{Delay: 1, Rate: 1, Fraction: 1} // nonzero for whichever argument the kind reads
	}
	if _, setting, ok := strings.Cut(e.Text, " failpoint "); ok {
		op.Args.Name, op.Args.Terms, _ = strings.Cut(setting, "=")
	}
	return op
}

// releasedEnds reports whether a reconstructed op ends an earlier op.
func releasedEnds(op, earlier fault.Op) bool {
	same := slices.Equal(op.Nodes, earlier.Nodes) && slices.Equal(op.Peers, earlier.Peers)
	back := op.Both && slices.Equal(op.Nodes, earlier.Peers) && slices.Equal(op.Peers, earlier.Nodes)
	return op.Ends(earlier) && (same || back || op.Kind == fault.Heal && op.Nodes == nil)
}

// releasedText describes a fault from an old recording in one line. what names the fault's kind and
// its nodes.
func releasedText(e *Event, what string) string {
	// Some texts are whole sentences; others give only the amount.
	if line := firstLine(e.Text); strings.Contains(line, cmp.Or(e.Node, e.What)) {
		return line
	}
	return what + suffix(firstLine(e.Text))
}

// releasedStep reports whether a message describes one of a trial's steps. Releases that guessed a
// message's meaning from the source recorded such messages as failures.
func releasedStep(e *Event) bool {
	return e.Kind == "said" && !e.Decisive && strings.HasPrefix(e.Text, "explore: step ")
}
