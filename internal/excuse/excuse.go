// Package excuse is the table of all that dist forgives. What has no row here is not forgiven.
//
// Whoever forgives something counts it in the test's scope, and the summary of a search has a line for
// each row that was used. docs/reference/verdicts.md is generated from the table.
package excuse

import (
	"github.com/distkit/dist/internal/text/plural"
)

// An Excuse is one row of the table.
type Excuse struct {
	Name     string
	Forgives string // what does not fail the test
	Evidence string // what has to be known for that
	// Noun and Outcome make the line of the summary: "3 trials" "were cut off".
	Noun, Outcome string
}

// Line returns the summary's sentence for n uses.
func (e *Excuse) Line(n int) string { return plural.Of(n, e.Noun) + " " + e.Outcome }

// Excuses that leave a whole trial without a verdict.
var (
	Starved = &Excuse{
		Name: "starved", Forgives: "A timeout in a trial",
		Evidence: "The kernel reports that a node, or dist itself, waited for a processor or a disk for over a third of the limit, and no node used the limit's worth of CPU time.",
		Noun:     "trial", Outcome: "timed out on an overloaded machine",
	}
	Unrepeated = &Excuse{
		Name: "unrepeated", Forgives: "A timeout in a trial",
		Evidence: "The load cannot be measured, as on macOS or in pods, and the same plan then did not time out with no other trial running.",
		Noun:     "trial", Outcome: "timed out, but not when run alone",
	}
	Accident = &Excuse{
		Name: "accident", Forgives: "A node that the machine has taken away in a trial, and the timeouts and errors of dist that follow",
		Evidence: "The diagnosis is a port in use, a busy executable, the OOM killer, or a deleted pod or container.",
		Noun:     "trial", Outcome: "lost a node to a problem of the machine",
	}
	Undecided = &Excuse{
		Name: "undecided", Forgives: "A check without a result in a trial",
		Evidence: "The checker says why it could not decide, and nothing else has failed.",
		Noun:     "trial", Outcome: "could not be checked",
	}
	Known = &Excuse{
		Name: "known", Forgives: "A failure of a trial",
		Evidence: "A saved plan with `known` has the same signature, and nothing else has failed in the trial.",
		Noun:     "trial", Outcome: "hit a known failure",
	}
	CutOff = &Excuse{
		Name: "cut off", Forgives: "A trial that Ctrl-C or `-timeout` has ended",
		Evidence: "Nothing had failed in it. Under `-timeout`, it was starved, or had run for less than 5 s or three times as long as the slowest trial that passed.",
		Noun:     "trial", Outcome: "cut off before finishing",
	}
)

// Excuses for a part of a test or trial.
var (
	DiskExit = &Excuse{
		Name: "disk exit", Forgives: "The exit of a node",
		Evidence: "A fault has failed a file operation of that process, or it started on damaged files.",
		Noun:     "exit", Outcome: "tolerated after a disk fault",
	}
	DamagedMajority = &Excuse{
		Name: "damaged majority", Forgives: "A system that does not serve after healing",
		Evidence: "The files of at least half of the nodes are damaged.",
		Noun:     "outage", Outcome: "tolerated without an intact majority",
	}
	DamagedNode = &Excuse{
		Name: "damaged node", Forgives: "A node that does not start, or does not catch up",
		Evidence: "Its own files are damaged. The answers that it gives are still checked.",
		Noun:     "damaged node", Outcome: "not required to recover",
	}
	StartDuringFaults = &Excuse{
		Name: "start during faults", Forgives: "An error of the function given to `explore.Started`",
		Evidence: "Another step was active during the call. The node is restarted after all steps, and must start then.",
		Noun:     "failed start", Outcome: "retried after the faults",
	}
	ActionError = &Excuse{
		Name: "action error", Forgives: "An error of an action, including its timeout",
		Evidence: "The call counts as no hit, so another call or a fault has to hit something. The summary has the last error of each action.",
		Noun:     "action", Outcome: "ended with an error",
	}
	UnansweredDequeue = &Excuse{
		Name: "unanswered dequeue", Forgives: "An acknowledged message that is never delivered",
		Evidence: "A call of `Dequeue` without an answer may have taken it. Each such call explains one message, and under an ordered guarantee only the head of the queue.",
		Noun:     "missing message", Outcome: "excused by dequeues without an answer: give the adapter a Receive method to close this gap",
	}
	Missed = &Excuse{
		Name: "missed", Forgives: "A step of a trial that finds no target, or whose trigger does not fire",
		Evidence: "Another fault of the search, or of the saved plan, has hit something. The single trial of a plain `go test` needs none.",
		Noun:     "step", Outcome: "skipped, or never fired",
	}
)

// Table has all excuses, in the order of the summary.
var Table = []*Excuse{
	Starved, Unrepeated, Accident, Undecided, Known, CutOff,
	DiskExit, DamagedMajority, DamagedNode, StartDuringFaults, ActionError, UnansweredDequeue, Missed,
}
