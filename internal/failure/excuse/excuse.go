// Package excuse lists the misbehavior that does not fail a test: in a trial, in a crash state, or when a node exits. Anything
// without a row here fails the test.
//
// A search counts the excuses that it uses, and its summary has a line for each. The tables in
// docs/reference/gaps.md are generated from [Table] and [CrashStates].
package excuse

import (
	"github.com/distkit/dist/internal/text/plural"
)

// An Excuse is one row of the table.
type Excuse struct {
	Name     string
	Forgives string // what does not fail the test
	Evidence string // what must be known for the excuse to apply
	// Noun and Outcome form the line in the summary: "3 trials" "were cut off". The excuses in CrashStates have neither.
	Noun, Outcome string
}

// Line returns the summary's sentence for n uses.
func (e *Excuse) Line(n int) string { return plural.Of(n, e.Noun) + " " + e.Outcome }

// A Use says that an excuse has forgiven something. It is plain data.
type Use struct {
	Name    string // of the excuse
	Count   int
	Subject string // such as the name of an action; the summary has the last example of each; may be empty
	Example string // may be empty
}

// Once returns one use of the excuse.
func (e *Excuse) Once(subject, example string) Use { return Use{e.Name, 1, subject, example} }

// Excuses that leave a whole trial without a verdict.
var (
	Starved = &Excuse{
		Name: "starved", Forgives: "A timeout in a trial",
		Evidence: "The kernel reports that a node, or dist itself, waited for a processor or a disk for over a third of the timeout, and no node used as much CPU time as the timeout.",
		Noun:     "trial", Outcome: "timed out on an overloaded machine",
	}
	Unrepeated = &Excuse{
		Name: "unrepeated", Forgives: "A timeout in a trial",
		Evidence: "The load cannot be measured, as on macOS or in pods, and the same plan then did not time out with no other trial running.",
		Noun:     "trial", Outcome: "timed out, but not when run alone",
	}
	Accident = &Excuse{
		Name: "accident", Forgives: "A node that a trial loses to a problem of the machine, and the timeouts and errors of dist that follow",
		Evidence: "Something other than the node's log shows an unrelated process on its port, a busy executable, an OOM kill that its own memory limit did not cause, or a deleted pod or container.",
		Noun:     "trial", Outcome: "lost a node to a problem of the machine",
	}
	Undecided = &Excuse{
		Name: "undecided", Forgives: "A check without a result in a trial",
		Evidence: "The checker says why it could not decide, and nothing else has failed.",
		Noun:     "trial", Outcome: "could not be checked",
	}
	Known = &Excuse{
		Name: "known", Forgives: "A failure of a trial",
		Evidence: "A saved plan with `known` has [the same identity](plans.md#identity). Nothing else has failed in the trial, except waits and requests that got no answer while a known crash had a node down.",
		Noun:     "trial", Outcome: "hit a known failure",
	}
	CutOff = &Excuse{
		Name: "cut off", Forgives: "A trial that Ctrl-C or `-timeout` has ended",
		Evidence: "Nothing had failed in it. Under `-timeout`, it was starved, or had run for less than 5 s or less than three times the duration of the slowest passing trial.",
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
	ExpectedExit = &Excuse{
		Name: "expected exit", Forgives: "The exit of a node, or a start that fails outside `Faults`",
		Evidence: "The test has called `Node.Wait` or `ExpectExit` for that process, which has not panicked. Or the test has started it through `Try`, and got the error.",
		Noun:     "exit", Outcome: "expected by the test",
	}
	Finished = &Excuse{
		Name: "finished", Forgives: "The exit of a program with status 0",
		Evidence: "The program has no ports.",
		Noun:     "program", Outcome: "without ports ran to completion",
	}
	UncleanStop = &Excuse{
		Name: "unclean stop", Forgives: "A node that exits with an error, or has to be killed",
		Evidence: "It or its whole cluster was being stopped, and it has not panicked. Outside `Faults`, it has not outlasted the grace period of `Node.Stop`.",
		Noun:     "node", Outcome: "did not stop cleanly",
	}
	RetriedStart = &Excuse{
		Name: "retried start", Forgives: "A node that fails while `Require` starts its cluster",
		Evidence: "It has not panicked, and its failure points to the machine, as a port in use does. The trial got another cluster, or was skipped as configured.",
		Noun:     "node", Outcome: "failed in a cluster that dist then discarded",
	}
	Deprived = &Excuse{
		Name: "missing dependency", Forgives: "A node that exits, or fails to start, while a group that it depends on is unavailable",
		Evidence: "A step has disturbed that group or the links to it within the last second, or earlier if the node's last log message is a network error. The exit is not a runtime error, fatal signal or data race. The node is restarted, and must start once the group is back.",
		Noun:     "node", Outcome: "exited while a dependency was away",
	}
	StartInAction = &Excuse{
		Name: "start in action", Forgives: "A start that fails in an action or its undo",
		Evidence: "The program exists and builds, and has not panicked. The action or undo got the error. The node is restarted after the step, and must start then.",
		Noun:     "start", Outcome: "failed in an action",
	}
	DamagedMajority = &Excuse{
		Name: "damaged majority", Forgives: "A system that does not serve after healing",
		Evidence: "The files of at least half of the nodes are damaged.",
		Noun:     "outage", Outcome: "tolerated without an intact majority",
	}
	SilentNode = &Excuse{
		Name: "silent node", Forgives: "A node that has served a workload, and serves none of its reads after healing",
		Evidence: "Another node serves, as after a failover, and this one refuses requests, or the workload has `AnyNode`. The workload lacks `EveryNode`.",
		Noun:     "node", Outcome: "no longer served after healing",
	}
	UnprovenRecovery = &Excuse{
		Name: "unproven recovery", Forgives: "Clients of a history that complete no write, or no read, after healing",
		Evidence: "A node's files are damaged, and the clients may be talking to it.",
		Noun:     "trial", Outcome: "did not show that a history's clients were served again",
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
		Name: "action error", Forgives: "An error of an action or its undo, including a timeout",
		Evidence: "The call does not count as a hit, and each action has to succeed at least once. An undo has to succeed after the faults.",
		Noun:     "action", Outcome: "ended with an error",
	}
	UnansweredDequeue = &Excuse{
		Name: "unanswered dequeue", Forgives: "An acknowledged message that is never delivered",
		Evidence: "A call of `Dequeue` without an answer may have taken it. Each such call explains one message, and under an ordered guarantee only the head of the queue.",
		Noun:     "missing message", Outcome: "excused by dequeues without an answer",
	}
	SkewedLease = &Excuse{
		Name: "skewed lease", Forgives: "A lease of a lock that ends too early, or never",
		Evidence: "The lock was held during a clock fault. A lease that never ends is also excused by an earlier clock fault. Two holders and wrong tokens are not excused.",
		Noun:     "hold", Outcome: "not checked for expiry, because of clock faults",
	}
	Missed = &Excuse{
		Name: "missed", Forgives: "A step of a trial that finds no target, or whose trigger does not fire",
		Evidence: "Another fault of the search, or of the saved plan, has hit something.",
		Noun:     "step", Outcome: "skipped, or never fired",
	}
)

// Table has the excuses of a search, in the order of its summary.
var Table = []*Excuse{
	Starved, Unrepeated, Accident, Undecided, Known, CutOff,
	DiskExit, ExpectedExit, Finished, UncleanStop, RetriedStart, Deprived, StartInAction,
	DamagedMajority, SilentNode, UnprovenRecovery, DamagedNode, StartDuringFaults, ActionError, UnansweredDequeue, SkewedLease, Missed,
}

// Excuses for a crash state that explore.Crashes has found to fail. The failure is logged instead.
var (
	TornAtCreation = &Excuse{
		Name: "torn at creation", Forgives: "A `torn`, `subsector` or `reorder` state that fails",
		Evidence: "The directory was empty at first, and the crash precedes the first sync and the first `Ack`.",
	}
	UnrelatedSync = &Excuse{
		Name: "unrelated sync", Forgives: "An `unrelated` state that fails",
		Evidence: "The state lacks only directory entries that [the sync of another file](crashes.md#unrelated-syncs) has made durable, so ext4 cannot produce this state.",
	}
	UnsyncedName = &Excuse{
		Name: "unsynced name", Forgives: "A `posix` state that fails",
		Evidence: "The state lacks only entries of directories that were not synced, which ext4 keeps anyway.",
	}
	SubsectorTear = &Excuse{
		Name: "subsector tear", Forgives: "A `subsector` state that fails; the test then lacks the evidence `subsector`",
		Evidence: "No disk tears a write within a sector.",
	}
	ErrorAtCreation = &Excuse{
		Name: "error at creation", Forgives: "A state of `DiskErrors` that fails",
		Evidence: "The directory was empty at first, and the crash precedes the first `Ack`.",
	}
)

// CrashStates has the excuses of explore.Crashes.
var CrashStates = []*Excuse{TornAtCreation, UnrelatedSync, UnsyncedName, SubsectorTear, ErrorAtCreation}
