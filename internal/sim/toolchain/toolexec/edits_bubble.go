//go:build linux

package main

// bubbleEdits tell the bubbles that stand for processes from those of testing/synctest: see sim_bubble.go. A comment gives the
// reason for the edits up to the next comment.
var bubbleEdits = []edit{
	// A bubble belongs to a process, to which its root goroutine returns.
	before("\tid      uint64 // unique id", "simProcess *simProcess"),
	before("\tgcAssistBytes int64", "simLeft *synctestBubble"),
	replace("if gp.bubble != nil {\n\t\tpanic(\"synctest.Run called", "if simBubbleOf(gp) != nil {\n\t\tpanic(\"synctest.Run called"),
	after("bubble := &synctestBubble{", " simProcess: simProcessOf(gp),"),
	replace("gp.bubble = nil\n\t}()\n\n\t// This is newproc", "gp.bubble = &bubble.simProcess.bubble\n\t}()\n\n\t// This is newproc"),
	replace("if gp.timer != nil && gp.timer.isFake {", "if false {"),
	// A process has no root goroutine to wake. And a leak is only marked for a moment: see simWithLeaks.
	onEntry("(bubble *synctestBubble) changegstatus(gp *g, oldval, newval uint32)", "if bubble.simIsProcess() || newval == _Gleaked { return }"),
	// Both may go on for ever, and would stop the clock of the process.
	onEntry("synctestWait()", "simPoll()"),
	before("systemstack(func() {\n\t\t\t// Clear gp.m.curg while running timers,", "simWork(simJumpPrice)"),

	// The rules for Wait, WaitGroups, channels and Conds do not apply to a process. The kernel wakes the goroutines of all.
	replace("if gp.bubble == nil {\n\t\tpanic(\"goroutine is not in a bubble\")", "if simBubbleOf(gp) == nil {\n\t\tpanic(\"goroutine is not in a bubble\")"),
	onEntry("synctest_isInBubble() bool", "if simEnabled { return simBubbleOf(getg()) != nil }"),
	replace("if b := getg().bubble; b != nil", "if b := simBubbleOf(getg()); b != nil"),
	replaceAll("if "+semaWaiter+".g.bubble != nil &&", "if simBubbleOf("+semaWaiter+".g) != nil &&"),

	// Go takes each timer of a process for a fake one, which follows the clock of its caller. A bubble may use it all the same.
	before("\tisFake bool ", "simIsOutside bool"),
	before("t.modify(when, period, f, arg, 0)", "t.simIsOutside = simBubbleOf(getg()) == nil"),
	replaceAll("bubble := getg().bubble\n\t\tif bubble == nil {", "bubble := t.simClock()\n\t\tif bubble == nil {"),
	replace("now = getg().bubble.now", "now = t.simClock().now"),
	before("systemstack(func() {\n\t\tt.unlockAndRun(now, c.bubble)", "clock := t.simClock()"),
	replace("t.unlockAndRun(now, c.bubble)", "t.unlockAndRun(now, clock)"),
	replaceAll("if t.isFake && getg().bubble == nil {", "if t.isFake && !t.simIsOutside && simBubbleOf(getg()) == nil {"),
	replace("if t.isFake && getg().bubble != c.bubble {", "if c.bubble != nil && getg().bubble != c.bubble {"),
	replace("if t.isFake && c.bubble != getg().bubble {", "if c.bubble != nil && c.bubble != getg().bubble {"),

	// Stack dumps have to read as those of a real process, because dist and libraries parse them.
	before(`print(" [", status)`, "status = simStatus(gp, status)"),
	before("\tgcAssistBytes int64", "simState string"),
	replace(`print(" (durable)")`, `if !bubble.simIsProcess() { print(" (durable)") }`),
	onEntry("showfuncinfo(sf srcFunc, firstFrame bool, calleeID abi.FuncID) bool", `if stringslite.HasPrefix(sf.name(), "distkit/preempt/hook.") { return false }`),
	replace("gp.bubble; bubble != nil {\n\t\tprint(\", synctest bubble \"", "simBubbleAround(gp); bubble != nil {\n\t\tprint(\", synctest bubble \""),
}
