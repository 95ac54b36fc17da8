package cluster

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/nettrace"
	"github.com/distkit/dist/internal/private"
	"github.com/distkit/dist/internal/trial"
	"github.com/distkit/dist/runtime/network"
	"github.com/distkit/dist/runtime/network/backend"
	"github.com/distkit/dist/runtime/program"
)

// An Ask is what somebody wants of a cluster.
type Ask struct {
	Who     string         // asks, for those who wait behind: "TestFailover of example.com/kv"
	Cluster string         // the id of the only one that will do; "": any that fits, or a new one
	Groups  []Group        // its nodes; one group without a name where they are all of one kind
	Dir     string         // of distributed.toml: what a program's package is relative to
	Flags   program.Flags  // to build programs with, and of the test binary
	Shared  bool           // others may have it at the same time, and its data are taken as they are
	Network config.Network // where addresses are taken from
	Env     []string       // what the environment of programs is made of; nil: the owner's own
	Engine  string         // "kubernetes": its nodes are in pods; "": on this machine
	AtOnce  int            // how many nodes may run at once on this machine; 0: as the owner thinks
	Source  string         // what says so

	Kubernetes config.Kubernetes // its pods, where Engine says so

	// These are of clusters of one's own process only.
	Test    string  `json:"-" cbor:"-"` // that asks, and its package
	Package string  `json:"-" cbor:"-"`
	Faults  bool    `json:"-" cbor:"-"` // the network between its nodes is to have faults
	Disks   bool    `json:"-" cbor:"-"` // its nodes are to have disks that can fail
	Binary  *Binary `json:"-" cbor:"-"` // nil if no group runs the test binary

	// Announce is told why the lease has to wait, once that has taken a second.
	Announce func(reason string) `json:"-" cbor:"-"`
	// Stuck is [allowance.Request.Stuck] for the wait for room.
	Stuck func() bool `json:"-" cbor:"-"`

	queues bool // the lease waits for the first cluster of its key, and never starts a second one

	//lint:ignore U1000 private.Get and private.Set use it
	ofTrial `json:"-" cbor:"-"`
}

// ofTrial holds the trial of explore.Run that asks; nil for an ordinary test.
type ofTrial = private.Field[*trial.Trial]

// A Group is the nodes of one kind in a cluster.
type Group struct {
	Name    string          // "" if the cluster has no other
	Nodes   int             // exactly
	Program *config.Program // that its nodes run; nil: the test binary
	Ports   []string        // that its nodes have
	Late    bool            // its nodes start when their lease wants them to
	Start   time.Duration   // how long all its nodes together may take until they are ready, once it is their turn
	Ready   time.Duration   // how long a program's node may take for that
	Grace   time.Duration   // how long a program's node may take to stop
}

// Size is how many nodes are asked for.
func (a *Ask) Size() int {
	n := 0
	for _, g := range a.Groups {
		n += g.Nodes
	}
	return n
}

// Spares is how many nodes of the test binary the cluster can take that have been started
// ahead of time. Those cannot move into a network of their own, be traced, or get a disk.
func (a *Ask) Spares() int {
	n := 0
	for _, g := range a.Groups {
		if g.Program == nil && !g.Late {
			n += g.Nodes
		}
	}
	if n > 0 && (a.Disks || a.Engine != "" || a.linked() && (backend.Apart(a.Network.Faults) || nettrace.Enabled(a.Network.Trace))) {
		return 0
	}
	return n
}

// single reports whether the cluster is always that of one lease.
func (a *Ask) single() bool {
	return a.Binary != nil || private.Get(a) != nil || slices.ContainsFunc(a.Groups, func(g Group) bool { return g.Late })
}

// linked reports whether the cluster is to have a network that can have faults.
func (a *Ask) linked() bool { return a.Faults && len(a.ports()) > 0 }

// ports are those of all groups.
func (a *Ask) ports() []string {
	var all []string
	for _, g := range a.Groups {
		for _, p := range g.Ports {
			if !slices.Contains(all, p) {
				all = append(all, p)
			}
		}
	}
	return all
}

// derivedPorts are those of all groups. Groups share the number of a port with the same name, so
// they must not derive it differently.
func (a *Ask) derivedPorts() (map[string]network.DerivedPort, error) {
	all := make(map[string]network.DerivedPort)
	for _, g := range a.Groups {
		if g.Program == nil {
			continue
		}
		for name, d := range g.Program.DerivedPorts {
			if other, ok := all[name]; ok && other != network.DerivedPort(d) {
				return nil, fmt.Errorf("program %s derives port %s differently from another program of the cluster: rename the port in one of them", g.Program.Name, name)
			}
			all[name] = network.DerivedPort(d)
		}
	}
	return all, nil
}

// start is how long the start of all groups may take, one after the other.
func (a *Ask) start() time.Duration {
	var all time.Duration
	for _, g := range a.Groups {
		if g.Start <= 0 {
			return 0
		}
		all += g.Start
	}
	return all
}

// programs names what the cluster's groups run, for people and to find clusters by.
func (a *Ask) programs() string {
	var names []string
	for _, g := range a.Groups {
		if g.Program != nil && !slices.Contains(names, g.Program.Name) {
			names = append(names, g.Program.Name)
		}
	}
	return strings.Join(names, "+")
}

// Build builds the programs that are asked for, and gets their images, all at once. The result has
// nil for a group of the test binary. Root names a directory to build in where the user's cache
// cannot be written. Without containers no image is looked at.
func (a *Ask) Build(ctx context.Context, root func() (string, error), containers *Containers) ([]*program.Executable, error) {
	built := make([]*program.Executable, len(a.Groups))
	errs := make([]error, len(a.Groups))
	var wg sync.WaitGroup
	for i, g := range a.Groups {
		if g.Program != nil {
			wg.Go(func() { built[i], errs[i] = a.build(ctx, g.Program, root, containers) })
		}
	}
	wg.Wait()
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return built, errs[i]
	}
	return built, nil
}

func (a *Ask) build(ctx context.Context, p *config.Program, root func() (string, error), containers *Containers) (*program.Executable, error) {
	return program.Build(ctx, p, program.Options{
		Dir: a.Dir, Env: a.Env, Flags: a.Flags, Root: root,
		Image: func(ctx context.Context, _ string) (*program.Executable, error) {
			return containers.image(ctx, a, p)
		},
	})
}

// buildOf tells the builds of a cluster's programs apart, and, after copyMark, the sources of their copy.
func buildOf(built []*program.Executable) string {
	var keys []string
	copied := ""
	for _, x := range built {
		if x != nil {
			keys, copied = append(keys, x.Key), copied+x.Copied
		}
	}
	return strings.TrimSuffix(strings.Join(keys, " ")+copyMark+copied, copyMark)
}

const copyMark = " copy:"

// shape is all that must agree for a cluster to fit, but for its size and build, which have
// words of their own. Its keys name what differs for people.
func (a *Ask) shape() string {
	all := make(map[string]json.RawMessage)
	add := func(under string, v any) {
		b, err := json.Marshal(v)
		if err == nil {
			var keys map[string]json.RawMessage
			err = json.Unmarshal(b, &keys)
			for k, raw := range keys {
				all[under+strings.ToLower(k)] = raw
			}
		}
		if err != nil {
			panic(err) // strings, numbers and lists of them: cannot happen
		}
	}
	for _, g := range a.Groups {
		under := ""
		if g.Name != "" {
			under = g.Name + "."
		}
		add(under, digested(g.Program))
	}
	add("network.", map[string]string{"addresses": a.Network.Addresses, "range": a.Network.Range})
	b, _ := json.Marshal(all)
	return string(b)
}

// digested returns p with hashes in place of the texts of its files, which may have megabytes.
func digested(p *config.Program) *config.Program {
	if p == nil || len(p.Texts) == 0 {
		return p
	}
	short := *p
	short.Texts = make(map[string]string, len(p.Texts))
	for name, text := range p.Texts {
		short.Texts[name] = fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
	}
	return &short
}

// differences names the keys that differ between two shapes.
func differences(a, b string) []string {
	var x, y map[string]json.RawMessage
	json.Unmarshal([]byte(a), &x) // one that cannot be read has nothing that agrees
	json.Unmarshal([]byte(b), &y)
	var names []string
	for k := range x {
		if string(x[k]) != string(y[k]) {
			names = append(names, k)
		}
	}
	for k := range y {
		if _, ok := x[k]; !ok {
			names = append(names, k)
		}
	}
	slices.Sort(names)
	return names
}

var seed = maphash.MakeSeed()

// key tells apart the clusters of one Keeper that can be leased more than once.
func (a *Ask) key() string {
	var env maphash.Hash
	env.SetSeed(seed)
	for _, v := range a.Env {
		// A go command sets these for the one package it runs.
		if !strings.HasPrefix(v, "PWD=") && !strings.HasPrefix(v, "OLDPWD=") && !strings.HasPrefix(v, "GOCOVERDIR=") {
			env.WriteString(v)
			env.WriteByte(0)
		}
	}
	pods, _ := json.Marshal(a.Kubernetes) // %v would print the address of PassEnv
	return fmt.Sprintf("%s %s %v %t %t %s %s %v %q %q %q %x %s", a.Engine, pods, a.sizes(), a.Faults, a.Disks, a.Network.Faults, a.Network.Trace, a.Network.HostPorts, a.Dir, a.Flags.Args, a.Flags.Env, env.Sum64(), a.shape())
}

// sizes are the numbers of nodes, by group.
func (a *Ask) sizes() map[string]int {
	sizes := make(map[string]int)
	for _, g := range a.Groups {
		sizes[g.Name] = g.Nodes
	}
	return sizes
}

// why says why a cluster does not fit an Ask; "" if it does. sizes are its numbers of nodes by
// group, shape and build are what it was made of and from.
func why(a *Ask, sizes map[string]int, shape, build, wantBuild string) string {
	var reasons []string
	for _, g := range a.Groups {
		size := sizes[g.Name]
		if size == g.Nodes {
			continue
		}
		word := "too small"
		if size > g.Nodes {
			word = "too large"
		}
		reason := fmt.Sprintf("%s: %d nodes, %d asked for", word, size, g.Nodes)
		if g.Name != "" {
			reason = "group " + g.Name + " is " + reason
		}
		reasons = append(reasons, reason)
	}
	if shape != a.shape() {
		reasons = append(reasons, "started from another configuration: "+strings.Join(differences(shape, a.shape()), ", "))
	} else if build != wantBuild && wantBuild != "" {
		reason := "another build of the program"
		if keys, _, ok := strings.Cut(build, copyMark); ok && strings.HasPrefix(wantBuild, keys+copyMark) {
			reason = "the sources of copy have changed"
		}
		reasons = append(reasons, reason)
	}
	return strings.Join(reasons, "; ")
}
