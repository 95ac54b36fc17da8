package lifecycle

import (
	"errors"
	"maps"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/runner"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A node keeps its name, addresses, directory and log while its processes come and go.
type node struct {
	runner.Node
	cluster    string                 // its ID
	index      int                    // in its group
	url        atomic.Pointer[string] // see lease.NodeInfo
	noDisk     error                  // why Disk is nil
	runner     runner.Runner
	supervisor *supervisor.Supervisor
	judged     atomic.Pointer[supervisor.Exit] // the last exit that a lease has reviewed
	lastTry    atomic.Int64                    // the cluster's tries when its last start ended; the maximum during a start
	broken     broken
	reviewed   atomic.Int64 // how many bytes of its log have been checked for a lease
}

// supervise gives the node its supervisor.
func (n *node) supervise(r *lease.Recorder, w lease.Witness, log string) {
	n.cluster = r.Cluster
	c := supervisor.Config{
		Name: n.Name, Cluster: r.Cluster, Dir: n.Dir, Log: log, Runner: n.runner, Late: n.Late, Remote: n.Site.Pod != nil,
		Listener: witnessed{nodeRecorder{r, &n.Node}, w, n},
	}
	if n.Disk != nil {
		c.Disk = n.Disk
	}
	if n.supervisor = supervisor.New(c); n.Late {
		n.Site.RefuseDials()
	}
}

func (n *node) state() lease.State {
	traits := n.runner.Traits()
	s := lease.State{As: traits.As, Failpoints: traits.Failpoints, Reason: lease.NotStarted}
	p := n.supervisor.Current()
	if p == nil {
		return s
	}
	s.PID, s.From, s.Incarnation = p.Node.PID(), p.Node.LogFrom(), p.Incarnation
	switch e := p.Exit(); {
	case e == nil:
		s.Up, s.Paused, s.Reason = true, p.Paused(), ""
	case e.Reason != "":
		s.Reason = e.Reason
	default:
		s.Reason = e.Status.String()
	}
	return s
}

func (n *node) describe() lease.NodeInfo {
	info := lease.NodeInfo{
		Name: n.Name, Index: n.index, Group: n.Group.Name, Addr: maps.Clone(n.Site.Addr()), Log: n.supervisor.LogFile(),
		URL: *n.url.Load(), State: n.state(), Embedded: n.Group.Embedded,
	}
	if n.Group.Program != nil {
		info.Program = n.Group.Program.Name
	}
	switch {
	case n.Site.Local():
		info.Dir = n.Dir
	case n.Site.Pod != nil:
		info.In = "a pod"
	default:
		info.In = "a container of " + n.Group.Program.Image
	}
	return info
}

// A nodeRecorder is the supervisor.Listener that records a node's events and follows its log.
type nodeRecorder struct {
	*lease.Recorder
	node *runner.Node
}

func (r nodeRecorder) Spawned(p engine.Node) { r.Logs.Follow(p.LogFile(), r.Test(), r.node.Name) }

func (r nodeRecorder) Started(s supervisor.Started, err error) {
	if r.Events == nil || s.Began.IsZero() {
		return
	}
	n := r.node
	e := events.Event{Kind: events.Start, At: r.Events.Since(s.Began), Dur: s.Took, Node: n.Name, Outcome: events.OK}
	if n.Group.Program != nil {
		e.What = n.Group.Program.Name
	}
	if s.Node != nil {
		e.PID = s.Node.PID()
	}
	if err != nil {
		e.Outcome, e.Error = events.Error, brief(err)
	}
	for _, port := range n.Group.Ports {
		e.Addrs = append(e.Addrs, port+"="+n.Site.Addr()[port])
		if listen := n.Site.Listen()[port]; listen != n.Site.Addr()[port] {
			e.Addrs = append(e.Addrs, port+"="+listen)
		}
	}
	if host, ok := n.Site.Engine.(placement.Simulator); ok {
		for _, ip := range host.Addresses() {
			e.Addrs = append(e.Addrs, "="+ip)
		}
	}
	r.Add(e)
}

// brief returns a one-line reason why a start has failed.
func brief(err error) string {
	if lost, ok := errors.AsType[*supervisor.LostError](err); ok {
		return lost.Reason
	}
	return diagnostics.Diagnose(clustererr.Of(err, diagnostics.Failure{})).Line("")
}

func (r nodeRecorder) Exited(exit *supervisor.Exit) {
	e := events.Event{Kind: events.Exit, Node: exit.Node, PID: exit.PID, Text: exit.Status.String(), Reason: exit.Reason, Outcome: events.Killed}
	if exit.Status == (diagnostics.Exit{}) {
		e.Outcome = events.OK
	} else if exit.Verdict.IsCrash() {
		e.Outcome = events.Crashed
	}
	r.Add(e)
}
