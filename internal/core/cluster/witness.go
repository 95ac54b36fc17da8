package cluster

import (
	"errors"

	"github.com/distkit/dist/internal/core/failure"
	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/core/supervisor"
	"github.com/distkit/dist/internal/node/nodeproto"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
)

// witnessed is the supervisor.Listener of a node whose request has a lease.Witness.
type witnessed struct {
	supervisor.Listener
	cluster string
	node    *node
}

func (w witnessed) Spawned(p engine.Node) {
	w.Listener.Spawned(p)
	w.node.Request.Witness.Spawned(w.node.Name)
}

func (w witnessed) Started(s supervisor.Started, err error) {
	w.Listener.Started(s, err)
	if err == nil || errors.As(err, new(*supervisor.LostError)) { // the exit by a trigger is yet to come
		return
	}
	d := w.node.supervisor.Diagnose(failure.Of(err, diagnostics.Failure{Op: "start " + w.node.Name}))
	w.node.Request.Witness.Exited(lease.Ending{Cluster: w.cluster, Node: w.node.Name, Exit: s.Exit, Diagnosis: d, Start: true})
}

func (w witnessed) Exited(e *supervisor.Exit) {
	w.Listener.Exited(e)
	n := w.node
	end := lease.Ending{Cluster: w.cluster, Node: n.Name, Exit: e}
	end.Raced = e.Status.Code == nodeproto.ExitRace && n.raceReports(0, 1) != nil
	holder := supervisor.Holder{Who: n.Request.Who, Test: n.Request.Test, NeedsServer: len(n.Group.Ports) > 0}
	if problem, ok := problemOf(n.supervisor, e, holder); ok {
		end.Diagnosis = problem.Diagnosis
		end.Finished = e.Verdict == supervisor.Crashed && !problem.Fails
	}
	n.Request.Witness.Exited(end)
}
