package rules

import "testing"

func TestRoutes(t *testing.T) {
	const method, getter, ofHarness = simIsMethod, simIsMethod | simHasResults, simIsMethod | simOfTestFile
	for name, test := range map[string]struct {
		by        simCaller
		of        simReceiver
		callee    simCallee
		isCleanup bool
		want      simRoute
	}{
		"the test calls a server":                {simByTest, simOfOtherIncarnation, method, false, simBorrows},
		"a cleanup calls a server":               {simByTest, simOfOtherIncarnation, method, true, simBorrows},
		"the test calls its own object":          {simByTest, simOfTheTest, method, false, simStays},
		"a server was constructed outside":       {simByTest, simStartedByOne, method, false, simIsOutsider},
		"a cleanup shuts that down":              {simByTest, simStartedByOne, method, true, simStays},
		"a start uses an object of the test":     {simByStart, simOfTheTest, method, false, simWatchesStart},
		"a start uses the harness":               {simByStart, simOfTheTest, ofHarness, false, simStays},
		"a start calls another node":             {simByStart, simOfOtherIncarnation, method, false, simBorrows},
		"a restart calls the old server":         {simByStart, simOfFormerIncarnation, method, false, simWatchesOwner},
		"a restart reuses a part of a harness":   {simByStart, simOfFormerIncarnation, ofHarness, false, simAdopts},
		"an adapter still has the old server":    {simByVisit, simOfFormerIncarnation, getter, false, simBorrows},
		"a transport has the old server":         {simBySend, simOfFormerIncarnation, getter, false, simBorrows},
		"a transport reads the sender's message": {simBySend, simOfOtherIncarnation, simHasResults, false, simStays},
		"a node asks its peer":                   {simByNode, simOfOtherIncarnation, getter, false, simWatchesOwner},
		"a node counts in a metric of a peer":    {simByNode, simOfOtherIncarnation, method, false, simStays},
		"a node reads the store of its old run":  {simByNode, simOfFormerIncarnation, getter, false, simStays},
		"a node calls an object of the test":     {simByNode, simOfTheTest, getter, false, simStays},
	} {
		if got := simRouteOf(test.by, test.of, test.callee, test.isCleanup); got != test.want {
			t.Errorf("%s: got the route %d, want %d", name, got, test.want)
		}
	}
}

func TestDeadServerAcknowledgesNothing(t *testing.T) {
	for bits := range 1 << 5 {
		r := simReturn{bits&1 != 0, bits&2 != 0, bits&4 != 0, bits&8 != 0, bits&16 != 0}
		got := simAnswerOf(r)
		isError := got == simErrorDown || got == simErrorReplaced
		switch {
		case !r.isDead || !r.hasActed:
			if got != simAsReturned {
				t.Errorf("%+v: a call that has needed no dead server has the answer %d", r, got)
			}
		case r.isCleanup:
			if isError || got == simUnchecked {
				t.Errorf("%+v: a cleanup fails", r)
			}
		case isError != r.hasError, r.isReplaced && got != simErrorReplaced && got != simUnchecked:
			t.Errorf("%+v: got the answer %d", r, got)
		}
	}
}

func TestOnlyCleanupsAndLocksEndAPause(t *testing.T) {
	for want, halts := range map[bool][]simHalt{
		false: {{}, {isBorrowed: true}, {isAwaited: true}, {isDead: true}, {isShutDown: true}, {isDead: true, isAwaited: true, reachesOut: true}},
		true: {{isCleanedUp: true}, {holdsShared: true}, {isDead: true, isBorrowed: true}, {isDead: true, isAwaited: true},
			{isDead: true, isShutDown: true, reachesOut: true}, {isDead: true, isCleanedUp: true, reachesOut: true}},
	} {
		for _, h := range halts {
			if simMayRun(h) != want {
				t.Errorf("%+v: want %t", h, want)
			}
		}
	}
}
