package nodes

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/recovered"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file finds the panics and the exits of nodes.

// skipLogs marks all that the nodes have logged so far as reviewed.
func (g *Group) skipLogs() {
	for _, n := range g.faults.Nodes() {
		g.reviewed = append(g.reviewed, engine.LogSize(g.faults.LogFile(n.Name)))
	}
}

// Panics implements [exchange.Subject]. It returns those that net/http has recovered, in any group.
func (g *Group) Panics() (panics []error) {
	for i, n := range g.faults.Nodes() {
		file, from := g.faults.LogFile(n.Name), g.reviewed[i]
		g.reviewed[i] = engine.LogSize(file)
		for _, p := range recovered.Find(file, from, g.reviewed[i]) {
			if exit.Sweep.Judge(p.Facts).Fails {
				panics = append(panics, &handlerPanic{n.Name, p.Diagnose(n.Name, g.test)})
			}
		}
	}
	return panics
}

// A handlerPanic is a runtime error that net/http has recovered.
type handlerPanic struct {
	node      string
	diagnosis *diagnostics.Diagnosis
}

func (p *handlerPanic) Error() string {
	return fmt.Sprintf("net/http on %s recovered a %s\n%s", p.node, p.diagnosis.Cause, strings.Join(p.diagnosis.Evidence, "\n"))
}

// Symptom implements [exchange.Symptomatic].
func (p *handlerPanic) Symptom() string {
	id := finding.Classify(finding.Violation, p.diagnosis).Identity
	return id.Signature + ": " + strings.Join(id.Code, "; ")
}

// Exited implements [exchange.Subject].
func (g *Group) Exited(ctx context.Context, member int, outage exit.Outage) *exchange.Exit {
	n := g.handle(member)
	if why := g.faults.Exit(n.Name()); why == fault.NoExit || why == fault.ExitByOp {
		return nil
	}
	status, _ := n.Wait(ctx) // the lease now leaves the verdict to the sweep
	// The sweep injects no fault that ends a process, except for its own kills.
	facts := exit.Facts{Cause: exit.Crashed, Moment: exit.InFaults, Outage: outage, Defect: !status.Success()}
	var words, log string
	if lost, ok := errors.AsType[*dist.LostError](g.faults.Lost(ctx, n.Name())); ok && lost.Diagnosis != nil {
		words, facts.Defect = finding.LastWords(lost.Diagnosis)
		if finding.IsMisuse(lost.Diagnosis) {
			return &exchange.Exit{Err: misuse.Mark(lost)}
		}
		facts.Disconnected = finding.IsNetworkError(words)
		cause := crashlog.Find(lost.Log)
		log = strings.Join(lost.Log[cause.From:cause.To], "\n")
	}
	err := fmt.Errorf("%s exited (%v): %s\n%s", n.Name(), status, excerpt.FirstLine(words), log)
	return &exchange.Exit{Err: err, Excused: !exit.Sweep.Judge(facts).Fails}
}

// CheckEvidence implements [exchange.Subject].
func (g *Group) CheckEvidence() error { return scope.CheckLogs() }
