package lease

import (
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/simulated"
)

// A Request describes the cluster that a test needs.
type Request struct {
	Who     string             // shown to the requests that queue behind this one: "TestFailover of example.com/kv"
	Cluster string             // the ID of the required cluster; "": any that fits, or a new one
	Groups  []Group            // one without a name if all nodes are of one kind
	Dir     string             // of distributed.toml, which the packages of programs are relative to
	Flags   gobuild.Flags      // of the test binary, to build programs with
	Shared  bool               // other tests may use it at the same time, and its data is not reset
	Network config.Network     // where addresses come from
	Env     []string           // the base of the programs' environment; nil: the owner's own
	Pods    *config.Kubernetes // nil: the nodes run on this machine

	Quota       int    // how many nodes may run at once on this machine; 0: the owner decides
	QuotaSource string // the setting that Quota comes from

	Local `json:"-" cbor:"-"`
}

// Local is the part of a Request that only an owner in the same process receives.
type Local struct {
	Test    string
	Package string
	Faults  bool    // the network between the nodes must support faults
	Disks   bool    // the nodes need disks that can fail
	Manual  bool    // no cluster may be started, so one with another Environment has to do
	Binary  *Binary // nil if no group runs the test binary
	Terms

	Announce func(reason string) // called with the reason if the request waits for a second; may be nil
	Stuck    func() bool         // see quota.Request
}

// Terms are the ways in which a request differs from a scripted test's request, which has the zero value.
type Terms struct {
	// Disposable asks for a new cluster, which is removed afterwards without a long wait for its nodes.
	Disposable bool
	// Search names the test whose trial gets a disposable cluster.
	Search string
	// MayMiss says that a fault which happens to hit nothing is only logged.
	MayMiss bool
	// Preemptible asks for nodes that are instrumented, as far as their configuration says how.
	Preemptible bool
	// AllRaces asks for every data race of a node to be reported, because the first may be a known one.
	AllRaces bool
	// FinishBuilds lets the build for a RestartAs outlast its context. The timeout of an action must neither
	// hide a build error nor prevent every build.
	FinishBuilds bool
	// Witness replaces the witness of a scripted test. It needs a disposable cluster. Only witness.For reads it.
	Witness Witness

	Sinks     *Sinks                       // nil selects the owner's sinks
	Sometimes func(name string, held bool) // receives the nodes' Sometimes assertions; may be nil
}

// A Group is the nodes of one kind in a cluster.
type Group struct {
	Name     string          // "" if the cluster has no other
	Nodes    int             // exactly
	Program  *config.Program // nil: the nodes run the test binary
	Ports    []string
	Late     int           // how many of its last nodes wait until the test starts them
	Embedded bool          `cbor:"-"` // its nodes run in the test's process, which owns the cluster
	Start    time.Duration // the timeout for all of its nodes to become ready, once it is their turn
	Ready    time.Duration // the timeout for one node of a program to become ready
	Grace    time.Duration // how long a node of a program may take to stop
}

// Binary has the options of nodes that run the test binary.
type Binary struct {
	Reuse    bool          // the test allows used processes, and later tests may use its own; see IsReusable
	Stop     time.Duration // how long a node may take to stop, for its diagnosis
	CoverDir string        // where nodes write coverage; "": they do not
	Debug    Debug

	Instrument []string // patterns of packages, relative to Request.Dir

	// Env returns the environment of a process that starts now.
	Env func() []string
	// Say, if not nil, writes to the test's log for a node.
	Say func(node string, w nodeproto.Words) error
}

// A Debug selects nodes to be debugged.
type Debug struct {
	Nodes []string          // by name
	Tell  func(text string) // prints to the user's terminal at once
}

// Size returns the number of nodes.
func (r *Request) Size() int { return r.count(func(Group) bool { return true }) }

// Processes returns the number of nodes that are not embedded.
func (r *Request) Processes() int { return r.count(func(g Group) bool { return !g.Embedded }) }

// Containers returns the number of nodes that run an image.
func (r *Request) Containers() int {
	return r.count(func(g Group) bool { return g.Program != nil && g.Program.Image != "" })
}

// Instrumented returns the patterns that a program is instrumented by, or nil. A nil program is the
// test binary.
func (r *Request) Instrumented(p *config.Program) (patterns []string) {
	if p != nil {
		patterns = p.Instrument
	} else if r.Binary != nil {
		patterns = r.Binary.Instrument
	}
	if !r.Preemptible || r.Pods != nil || len(patterns) == 0 {
		return nil
	}
	return patterns
}

// MayHaveSites reports whether the nodes of a program need a preempt.Board. A simulation may have sites without any pattern.
func (r *Request) MayHaveSites(p *config.Program) bool {
	return simulated.On || r.Instrumented(p) != nil
}

func (r *Request) count(match func(Group) bool) (nodes int) {
	for _, g := range r.Groups {
		if match(g) {
			nodes += g.Nodes
		}
	}
	return nodes
}

// SingleUse reports whether the cluster ends with its first lease.
func (r *Request) SingleUse() bool {
	return r.Binary != nil && !r.Shared && !r.IsReusable() || r.Disposable || slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Late > 0 })
}

// IsReusable reports whether the cluster is of the test binary, and goes to the next test with its processes if those are all clean.
func (r *Request) IsReusable() bool {
	if r.Binary == nil || !r.Binary.Reuse || r.Binary.Debug.Nodes != nil || simulated.On {
		return false
	}
	isPlain := func(g Group) bool { return g.Program == nil && g.Late == 0 && !g.Embedded }
	return r.count(isPlain) == r.Size() && !r.Linked() && !r.Disks && r.Pods == nil
}

// TakesTurns reports whether the cluster is shared and has nodes of the test binary. Its tests have it one at a time, because what a
// node logs, emits and waits for has to belong to one test.
func (r *Request) TakesTurns() bool { return r.Shared && r.Binary != nil }

// KeepsData reports whether tests may count on the data that earlier tests have left.
func (r *Request) KeepsData() bool {
	return slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Program != nil && g.Program.Reset.Mode == "none" })
}

// Linked reports whether the cluster needs a network that supports faults.
func (r *Request) Linked() bool {
	return r.Faults && (len(r.Ports()) > 0 || slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Embedded }))
}

// Ports returns the names of the ports of all groups.
func (r *Request) Ports() (all []string) {
	for _, g := range r.Groups {
		for _, p := range g.Ports {
			if !slices.Contains(all, p) {
				all = append(all, p)
			}
		}
	}
	return all
}

// Programs names what the groups run: "redis+sentinel". It is "" for the test binary alone.
func (r *Request) Programs() string {
	var names []string
	for _, g := range r.Groups {
		if g.Program != nil && !slices.Contains(names, g.Program.Name) {
			names = append(names, g.Program.Name)
		}
	}
	return strings.Join(names, "+")
}

// StartTimeout returns how long all groups may take to start, one after the other; 0 for no limit.
func (r *Request) StartTimeout() (sum time.Duration) {
	for _, g := range r.Groups {
		if g.Start <= 0 {
			return 0
		}
		sum += g.Start
	}
	return sum
}

// Grace returns the longest time that a node of a program may take to stop.
func (r *Request) Grace() (longest time.Duration) {
	for _, g := range r.Groups {
		longest = max(longest, g.Grace)
	}
	return longest
}
