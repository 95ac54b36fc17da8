// Package legacy defines the request for a cluster in the form that earlier releases exported.
// Package internal/core/legacy/cluster exports it, and runtime/manager uses it in a signature without importing
// that facade.
package legacy

import (
	"context"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/core/placement"
	"github.com/distkit/dist/internal/engine/plugin"
	"github.com/distkit/dist/internal/engine/program"
	"github.com/distkit/dist/internal/sys/allowance"
)

// An Ask describes the cluster that a test needs.
type Ask struct {
	Who     string         // shown to the requests that queue behind this one: "TestFailover of example.com/kv"
	Cluster string         // the ID of the required cluster; "": any that fits, or a new one
	Groups  []lease.Group  // one without a name if all nodes are of one kind
	Dir     string         // of distributed.toml, which the packages of programs are relative to
	Flags   program.Flags  // of the test binary, to build programs with
	Shared  bool           // others may use it at the same time, and its data is not reset
	Network config.Network // where addresses come from
	Env     []string       // the base of the programs' environment; nil: the owner's own
	Engine  string         // "kubernetes": its nodes run in pods; "": on this machine
	AtOnce  int            // how many nodes may run at once on this machine; 0: the owner decides
	Source  string         // the setting that AtOnce comes from

	Kubernetes config.Kubernetes // the settings of its pods, if Engine is "kubernetes"

	// Only an owner in the same process receives the rest.
	Test    string        `json:"-" cbor:"-"`
	Package string        `json:"-" cbor:"-"`
	Faults  bool          `json:"-" cbor:"-"` // the network between its nodes must support faults
	Disks   bool          `json:"-" cbor:"-"` // its nodes need disks that can fail
	Binary  *lease.Binary `json:"-" cbor:"-"` // nil if no group runs the test binary

	// Announce is called with the reason if the request waits for a second.
	Announce func(reason string) `json:"-" cbor:"-"`
	// Stuck is [allowance.Request.Stuck] for the wait for quota.
	Stuck func() bool `json:"-" cbor:"-"`
}

// Size returns the number of nodes.
func (a *Ask) Size() int { return Request(a).Size() }

// Spares returns how many nodes can be processes of the test binary that were started ahead of time.
func (a *Ask) Spares() int { return Request(a).Warm() }

// Build builds the programs and gets the images, all at once. The result has nil for a group of the
// test binary. root names a directory to build in if the user's cache cannot be written. Without
// containers, no image is looked at.
func (a *Ask) Build(ctx context.Context, root func() (string, error), containers *Containers) ([]*program.Executable, error) {
	return placement.Builder{Root: root, Images: Images(containers)}.BuildAll(ctx, Request(a))
}

// Containers is the engine that runs a process's container programs. With a nil *Containers, no image is pulled or built.
type Containers struct{ engine *plugin.Engine }

// ContainersOf wraps an engine.
func ContainersOf(e *plugin.Engine) *Containers { return &Containers{e} }

// Images returns the engine of c, which may be nil.
func Images(c *Containers) *plugin.Engine {
	if c == nil {
		return nil
	}
	return c.engine
}

// Request converts an Ask.
func Request(a *Ask) *lease.Request {
	r := &lease.Request{
		Who: a.Who, Cluster: a.Cluster, Groups: a.Groups, Dir: a.Dir, Flags: a.Flags, Shared: a.Shared, Network: a.Network, Env: a.Env,
		Quota: a.AtOnce, QuotaSource: a.Source,
		Local: lease.Local{Test: a.Test, Package: a.Package, Faults: a.Faults, Disks: a.Disks, Binary: a.Binary, Announce: a.Announce, Stuck: a.Stuck},
	}
	if a.Engine != "" {
		r.Pods = new(a.Kubernetes)
	}
	return r
}

// Quota converts a function that waits for quota. It returns nil for nil.
func Quota(room func(context.Context, *Ask) (*allowance.Grant, error)) func(context.Context, *lease.Request) (*allowance.Grant, error) {
	if room == nil {
		return nil
	}
	return func(ctx context.Context, r *lease.Request) (*allowance.Grant, error) { // never for pods
		return room(ctx, &Ask{
			Who: r.Who, Cluster: r.Cluster, Groups: r.Groups, Dir: r.Dir, Flags: r.Flags, Shared: r.Shared, Network: r.Network, Env: r.Env,
			AtOnce: r.Quota, Source: r.QuotaSource,
			Test: r.Test, Package: r.Package, Faults: r.Faults, Disks: r.Disks, Binary: r.Binary, Announce: r.Announce, Stuck: r.Stuck,
		})
	}
}
