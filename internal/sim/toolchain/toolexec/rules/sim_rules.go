// Package rules decides whom a call into an embedded node works for, and what the call returns. docs/embedded.md has the same rules
// for users.
//
// Toolexec compiles this file as a part of Go's runtime, where sim_calls.go gathers the facts and acts on the decisions. So it imports
// nothing, and its names have the runtime's prefix. It is also a package of its own, so that it can be tested.
package rules

// A simCaller says which code a goroutine is running.
type simCaller uint8

const (
	simByTest  simCaller = iota // the test itself
	simByVisit                  // code of the test that acts as a node: a closure of Run, or a method in a test file
	simByStart                  // the closure of Embed
	simBySend                   // the function of Send
	simByNode                   // a node's own code
)

// A simReceiver says who has allocated the object of a call. An incarnation is one run of an embedded node.
type simReceiver uint8

const (
	simOfNoOne             simReceiver = iota // it is a package variable, or is on a stack, or several nodes have started things with it
	simOfTheTest                              // and no node has started anything with it
	simStartedByOne                           // the test has allocated it, and one node has started a server with it
	simOfOwnIncarnation                       // the incarnation that the caller acts as
	simOfFormerIncarnation                    // an earlier incarnation of that node
	simOfOtherIncarnation
)

// A simCallee describes a function. Toolexec has the same values.
type simCallee uint8

const (
	simOfTestFile simCallee = 1 << iota
	simHasResults
	simIsMethod
	simHasError // its last result is one
)

// A simRoute says what a call changes about its goroutine.
type simRoute uint8

const (
	simStays        simRoute = iota // nothing
	simBorrows                      // it acts as the incarnation of the object, until the call returns
	simAdopts                       // the object now belongs to the caller's incarnation
	simWatchesOwner                 // it stays, but what it does to the objects of that incarnation is watched
	simWatchesStart                 // it stays, and the object is a server if the call starts anything
	simIsOutsider                   // it stays who it is, although it works for the node that has started the object
)

// simRouteOf returns the route of a call. isCleanup says that the test is running a cleanup or a deferred call.
func simRouteOf(by simCaller, of simReceiver, callee simCallee, isCleanup bool) simRoute {
	isOfHarness, isMethod := callee&simOfTestFile != 0, callee&simIsMethod != 0
	switch {
	case by == simBySend && isMethod && (of == simOfOwnIncarnation || of == simOfFormerIncarnation): // the transport may still have the old server
		return simBorrows
	case by == simBySend, by == simByNode: // the outermost receiver decides, so that a node stays one
		if of == simOfOtherIncarnation && simMayBePeer(callee) {
			return simWatchesOwner
		}
		return simStays
	case by == simByStart && of == simOfFormerIncarnation && isOfHarness: // which outlives its servers
		return simAdopts
	case by == simByStart && of == simOfFormerIncarnation: // a start may read what is left in memory, but must not shut the old server down
		return simWatchesOwner
	case of == simOfOwnIncarnation, of == simOfFormerIncarnation, of == simOfOtherIncarnation:
		return simBorrows
	case of == simOfNoOne, !isMethod, isOfHarness:
		return simStays
	case of == simStartedByOne && by != simByStart && !isCleanup:
		return simIsOutsider
	case by != simByTest:
		return simWatchesStart
	}
	return simStays
}

// simMayBePeer reports whether a node's call of another's function may be a request. Without a result, the callee is more likely a
// metric or a logger that the nodes share.
func simMayBePeer(callee simCallee) bool { return callee&simIsMethod != 0 && callee&simHasResults != 0 }

// A simReturn describes the end of a call that has borrowed an incarnation.
type simReturn struct {
	isDead     bool
	isReplaced bool // the node had been restarted when the call began
	isCleanup  bool
	hasActed   bool // it has done more than read memory: it has blocked, synchronized, made a system call or panicked
	hasError   bool // the function's last result is an error
}

// A simAnswer says what the caller gets.
type simAnswer uint8

const (
	simAsReturned    simAnswer = iota
	simSucceeds                // no error
	simErrorDown               // an error that says that the node is down
	simErrorReplaced           // an error that says that the server has been replaced
	simUnchecked               // what the function has returned, but the test cannot pass
)

// simAnswerOf returns the answer of a call. Even an error of a dead server is replaced, since "not found" would be an answer.
func simAnswerOf(r simReturn) simAnswer {
	switch {
	case !r.isDead, !r.hasActed: // a value that the node has only allocated, such as a response, stays usable
		return simAsReturned
	case r.isCleanup && r.hasError:
		return simSucceeds
	case r.isCleanup:
		return simAsReturned
	case r.isReplaced && r.hasError:
		return simErrorReplaced
	case r.isReplaced:
		return simUnchecked
	case r.hasError:
		return simErrorDown
	}
	return simAsReturned
}

// A simHalt describes a goroutine of an incarnation that is paused or dead.
type simHalt struct {
	isDead      bool
	holdsShared bool // it has a lock that is not its incarnation's
	isBorrowed  bool
	isAwaited   bool // another goroutine is blocked in a method of the incarnation, or on one of its locks
	isShutDown  bool // the test may be waiting for the end of a dead incarnation: of one with a successor, only after minutes
	isCleanedUp bool // a cleanup or a deferred call of the test needs the incarnation
	reachesOut  bool // it is about to lock an object of somebody else, or to send on such a channel
}

// simMayRun reports whether such a goroutine runs nevertheless. A dead incarnation has no effect in the kernel, and runs while somebody needs
// it, so that calls of its methods return. Unless it is being shut down, it keeps to its own memory: the next incarnation may use the same store.
func simMayRun(h simHalt) bool {
	if h.holdsShared || h.isCleanedUp {
		return true
	}
	return h.isDead && (h.isBorrowed || h.isShutDown || h.isAwaited && !h.reachesOut)
}
