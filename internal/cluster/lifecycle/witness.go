package lifecycle

import (
	"errors"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/recovered"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file describes exits and failed starts to a lease.Witness.

// endingOf describes an exit during a test. Its diagnosis is addressed to h.
func endingOf(s *supervisor.Supervisor, e *supervisor.Exit, h supervisor.Holder) lease.Ending {
	end := lease.Ending{Facts: e.Facts(), Node: e.Node, Exit: e}
	end.Moment = exit.InTest
	end.Diagnose = func(finished bool, details ...string) *diagnostics.Diagnosis {
		f := e.Failure(h, finished)
		if f == nil {
			return nil
		}
		f.Details = append(f.Details, details...)
		return s.Diagnose(*f)
	}
	return end
}

// ending is endingOf for a node of a cluster.
func (n *node) ending(e *supervisor.Exit, h supervisor.Holder) lease.Ending {
	end := endingOf(n.supervisor, e, h)
	end.Cluster, end.HasPorts = n.cluster, len(n.Group.Ports) > 0
	return end
}

// recoveredPanics describes the panics that net/http has recovered in some consecutive processes of a node. Earlier
// leases have answered for the bytes of its log before the offset reviewed.
func (n *node) recoveredPanics(processes []*supervisor.Process, reviewed int64, h supervisor.Holder) (all []lease.Ending) {
	for i, p := range processes {
		file := p.Node.LogFile()
		to := engine.LogSize(file)
		if i+1 < len(processes) && processes[i+1].Node.LogFile() == file {
			to = processes[i+1].Node.LogFrom()
		}
		from := p.Node.LogFrom()
		if i == 0 { // the only one that can have served another lease
			from = max(from, reviewed)
		}
		for _, found := range recovered.Find(file, from, to) {
			end := lease.Ending{Facts: found.Facts, Cluster: n.cluster, Node: n.Name}
			if e := p.Exit(); e == nil && n.supervisor.DiskFailed(p) || e != nil && e.DiskFault != "" {
				end.Cause = exit.DiskFault
			}
			end.Diagnose = func(bool, ...string) *diagnostics.Diagnosis { return found.Diagnose(n.Name, h.Who) }
			all = append(all, end)
		}
	}
	return all
}

// witnessed is the supervisor.Listener that also tells the cluster's witness what happens to a node.
type witnessed struct {
	supervisor.Listener
	witness lease.Witness
	node    *node
}

func (w witnessed) Spawned(p engine.Node) {
	w.Listener.Spawned(p)
	w.witness.Spawned(w.node.Name)
}

func (w witnessed) Started(s supervisor.Started, err error) {
	if w.Listener.Started(s, err); err != nil {
		w.node.Site.RefuseDials()
	}
	if err == nil || errors.As(err, new(*supervisor.LostError)) { // the exit that a trigger causes is reported separately
		return
	}
	n := w.node
	end := lease.Ending{Facts: exit.Facts{Cause: exit.NotReady, Start: true}, Cluster: n.cluster, Node: n.Name, Exit: s.Exit}
	if s.Exit != nil {
		end.Cause = s.Exit.Facts().Cause
	}
	end.Diagnose = func(bool, ...string) *diagnostics.Diagnosis {
		return n.supervisor.Diagnose(clustererr.Of(err, diagnostics.Failure{Op: "start " + n.Name}))
	}
	w.witness.Exited(end)
}

func (w witnessed) Exited(e *supervisor.Exit) {
	w.Listener.Exited(e)
	n := w.node
	n.Site.RefuseDials()
	end := n.ending(e, supervisor.Holder{Who: n.Request.Who, Test: n.Request.Test})
	end.Raced = e.Status.Code == nodeproto.ExitRace && n.raceReports(0, 1) != nil
	w.witness.Exited(end)
}
