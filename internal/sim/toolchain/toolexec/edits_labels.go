//go:build linux

package main

// This file has the edits that follow the operations of clients from goroutine to goroutine: see sim_labels.go.

var labelEdits = []edit{
	// A go statement passes the label on.
	before("\tgcAssistBytes int64", "simLabels simLabels"),
	after("newg.bubble = callergp.bubble", "; newg.simLabels = simLabels{own: callergp.simLabels.own}"),
	// A value has the label of its sender, whether it goes to a waiting receiver, comes from a waiting sender, or is buffered.
	onEntry(sendSignature, "if simFollows { "+waiter+".g.simLabels.receive(getg().simLabels.own) }"),
	onEntry(recvSignature, "if simFollows { simTakeLabelFrom(c, "+waiter+".g) }"),
	before("qp := chanbuf(c, c.sendx)", "if simFollows { simPutLabel(c, c.sendx, getg()) }"),
	before("typedmemmove(c.elemtype, chanbuf(c, c.sendx), cas.elem)", "if simFollows { simPutLabel(c, c.sendx, getg()) }"),
	after("// Receive directly from queue\n\t\t", "if simFollows { simTakeLabel(c) }; "),
	before("qp = chanbuf(c, c.recvx)", "if simFollows { simTakeLabel(c) }"),
	// The machine can look at the receiver only once the channel is unlocked.
	after("recv(c, "+waiter+", ep, func() { unlock(&c.lock) }, 3)", "; "+reportLabel),
	after("c.qcount--\n\t\tunlock(&c.lock)", "; "+reportLabel),
	before("return true, success", reportLabel),
	before("if caseReleaseTime > 0 {", reportLabel),
}

const reportLabel = "if simFollows { simReportLabel() }"

func init() { edits["runtime"] = append(edits["runtime"], labelEdits...) }
