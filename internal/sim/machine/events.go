//go:build linux && (amd64 || arm64)

package machine

import (
	"runtime"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/record"
)

// This file takes the events of the runtime.

// An event has the values of the runtime's simEvent.
type event int

const (
	eventFailure     event = iota // the test that the text names fails
	eventVariable                 // the variable that the text names is looked up
	eventEnvironment              // all variables are read
	eventTestsEnd                 // the last test has ended; the answer is how long to linger
	eventWait                     // a sleep, a timer or a deadline is set to n
	eventClock                    // the clock is read
	eventOperation                // the one that the text names, on the object at the address n
	eventSelected                 // the test that the text names is about to run; the answer 1 leaves it out
	eventTestsBegin               // the first test is about to run; the answer 1 has it wait for eventTestsResume
	eventTestsResume              // the answer is the value for DIST_SEED
	eventHandOver                 // an incarnation has woken a goroutine of the incarnation n, through what text names
	eventDeadSocket               // an incarnation uses a socket of the dead incarnation n
	eventPeerCall                 // an incarnation synchronizes in a method of the incarnation n
	eventReplaced                 // the incarnation n has answered a call, although a restart has replaced it
	eventSetting                  // a variable is set; the text is NAME=VALUE
)

// watchEvents is called before the test's process starts, and again after a shared set-up.
func watchEvents() {
	wanted := uint(1<<eventVariable | 1<<eventEnvironment | 1<<eventSetting)
	if Job.IsEmbedded {
		wanted |= 1<<eventHandOver | 1<<eventDeadSocket | 1<<eventPeerCall | 1<<eventReplaced
	}
	if !Job.IsSearch() {
		Kernel.DeniesServers, Kernel.Net.ScattersPorts = true, true
		wanted |= 1<<eventFailure | 1<<eventTestsEnd | 1<<eventTestsBegin | 1<<eventTestsResume
	}
	if Job.Omit != nil {
		wanted |= 1 << eventSelected
	}
	if wantsTurnover() {
		wanted |= 1 << eventClock
	}
	if Job.Records {
		recording = newRecorder()
		wanted |= 1<<eventFailure | 1<<eventWait | 1<<eventOperation | 1<<eventClock
	}
	if Job.ListsAims {
		wanted |= 1 << eventWait
	}
	setObserver((*body).observe, wanted)
}

// observe runs on the goroutine that has the event. callers has its return addresses, the innermost first.
func (b *body) observe(e event, text string, n time.Duration, callers []uintptr) (answer time.Duration) {
	switch e {
	case eventFailure:
		if isPassedOn(callers) {
			break
		}
		if !Job.IsSearch() {
			noteFailure(text, callers)
		}
		withRecorder(func(r *recorder) { r.note(b, record.Event{Op: record.Fail, Note: text}, callers) })
	case eventVariable:
		noteVariable(text)
	case eventSetting:
		noteSetting(text)
	case eventEnvironment:
		readsEnvironment = true
	case eventTestsBegin:
		if beginTests() {
			return 1
		}
	case eventTestsResume:
		return time.Duration(Job.UserSeed)
	case eventTestsEnd:
		tests.TestsEndAt = now()
		return Job.Linger
	case eventWait:
		withRecorder(func(r *recorder) { r.noteWait(b, n, callers) })
		if Job.ListsAims {
			chooser.NoteWait(n)
		}
	case eventClock:
		if wantsTurnover() {
			offerTurnover(callers)
		}
		withRecorder(func(r *recorder) { r.noteReading(callers) })
	case eventSelected:
		if slices.Contains(Job.Omit, text) {
			return 1
		}
	case eventHandOver:
		noteHandOver(incarnations[n], text)
	case eventDeadSocket:
		noteDeadSocket(incarnations[n])
	case eventPeerCall:
		notePeerCall(incarnations[n])
	case eventReplaced:
		noteReplaced(incarnations[n])
	case eventOperation:
		withRecorder(func(r *recorder) { r.noteOperation(b, text, uint64(n), callers) })
	}
	return 0
}

// withRecorder calls f if the trial is being recorded, so that the trial cannot tell.
func withRecorder(f func(*recorder)) {
	if recording != nil {
		aside(func() { f(recording) })
	}
}

// isPassedOn reports whether a test fails only because its subtest does, or its bubble.
func isPassedOn(callers []uintptr) bool {
	frames := framesOf(callers)
	isFail := func(f stack.Frame) bool { return f.Function == "testing.(*common).Fail" }
	passesOn := func(f stack.Frame) bool { return isFail(f) || f.Function == "testing/synctest.Test" }
	return slices.ContainsFunc(frames[slices.IndexFunc(frames, isFail)+1:], passesOn)
}

func framesOf(callers []uintptr) (frames []stack.Frame) {
	for _, pc := range callers {
		frames = append(frames, framesAt(pc)...)
	}
	return frames
}

// ownCallers returns the return addresses of the calling goroutine.
func ownCallers() []uintptr {
	callers := make([]uintptr, 64)
	return callers[:runtime.Callers(1, callers)]
}
