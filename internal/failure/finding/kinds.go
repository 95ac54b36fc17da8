package finding

import (
	"cmp"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file defines the identity of each kind of failure. The test's own failures are in check.go.

// Anomaly returns the finding of a checker that the calling goroutine runs. A test may check several histories,
// so the statement that has called the checker counts.
func Anomaly(checker, anomaly string) Finding {
	f := New(Violation, checker+": "+anomaly)
	f.Code = CallingCode()
	return f
}

// CallingCode returns, as an Identity's Code, the statement of the test that has called into dist.
func CallingCode() []string {
	if calls := stack.OfUser(stack.Callers()); len(calls) > 0 {
		return []string{codeOf(calls[0])}
	}
	return nil
}

// Crash returns the identity of a failure whose text may quote the stack of a panic.
func Crash(what, text string) Identity { return Identify(what, Gist(text), panicSite(text)) }

func panicSite(text string) []stack.Frame { return site(stack.OfUser(crashlog.GoCalls(text))) }

// Hang returns the identity of a goroutine that is stuck, from its stack.
func Hang(what, trace string) Identity {
	return Identify(what, "", stack.OfUser(crashlog.GoCalls(trace)))
}

// Detail makes an Identity's Detail of some messages, in any order.
func Detail(label string, messages ...string) string {
	var gists []string
	for _, m := range messages {
		if gist := Gist(m); gist != "" {
			gists = append(gists, gist)
		}
	}
	slices.Sort(gists)
	return label + ": " + cmp.Or(strings.Join(slices.Compact(gists), "; "), "none")
}

// identifyDiagnosis returns the identity of what the runtime has found on a node.
func identifyDiagnosis(d *diagnostics.Diagnosis, k Kind) (id Identity) {
	o := blame.OriginOf(d)
	switch {
	case IsMisuse(d):
		return Identity{Signature: MisuseOnNode}
	case d.Code == diagnostics.NodeAssertion:
		return Identity{Signature: "assertion: " + d.Signature}
	case d.Code == diagnostics.NodeHandlerPanic:
		return Identify("a handler panicked", Gist(o.Message), site(o.Calls))
	case d.Code == diagnostics.NodeRace:
		id = dataRace(o.Calls)
	case k != Violation:
		id.Signature = string(d.Code)
	// The code of an exit says when it was noticed, which varies.
	case o.Message != "":
		id = Identify("a node exited", Gist(o.Message), site(o.Calls))
	case o.Status != "":
		id.Signature = "a node exited without naming a cause: " + o.Status
	case d.Err != nil:
		return Crash(string(d.Code), d.Err.Error())
	default:
		id.Signature = string(d.Code)
	}
	if o.Doubtful {
		id.Detail = Detail("last log line", o.LastLine)
	} else if len(o.Calls) == 0 || o.Calls[0].Line == 0 { // no statement tells one log.Fatal(err) from another
		id.Detail = about(fileNames(o.Message))
	}
	id.Released = releasedExit(d, o)
	return id
}

// DataRace returns the finding for a data race that no diagnosis has reported.
func DataRace(accesses []stack.Frame) Finding {
	return Finding{Kind: Assertion, Identity: dataRace(accesses)}
}

const dataRacePrefix = "data race, in "

// IsDataRace reports whether the identity is that of a data race.
func (id Identity) IsDataRace() bool { return strings.HasPrefix(id.Signature, dataRacePrefix) }

// dataRace returns the identity of a race between two accesses, whichever came first.
func dataRace(accesses []stack.Frame) (id Identity) {
	var names []string
	for _, f := range slices.SortedFunc(slices.Values(accesses), func(a, b stack.Frame) int {
		return cmp.Or(cmp.Compare(functionOf(a), functionOf(b)), cmp.Compare(codeOf(a), codeOf(b)))
	}) {
		names, id.Code = append(names, functionOf(f)), append(id.Code, codeOf(f))
	}
	id.Signature = dataRacePrefix + strings.Join(names, " and ")
	return id
}

// LastWords returns what a node logged as it exited. A correct service may give up with log.Fatal or panic(err). defect reports
// whether the cause was a runtime error, a fatal signal, a data race or a misuse of dist instead.
func LastWords(d *diagnostics.Diagnosis) (words string, defect bool) {
	origin := blame.OriginOf(d)
	words = strings.TrimSpace(origin.Message + "\n" + origin.LastLine)
	p, _ := stack.ParsePanic(words)
	crashedWithoutPanic := blame.Of(d) == blame.Crash && p.Kind != stack.Unrecovered
	return words, IsMisuse(d) || crashlog.IsRuntimeError(words) || crashedWithoutPanic
}
