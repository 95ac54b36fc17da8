package manager

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/remote"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/requirement"
)

// groupsOf returns the groups of a cluster of size nodes, and how many nodes each has. If the test names none, there is one
// unnamed group.
func groupsOf(r requirement.Requirement, size int) ([]requirement.Group, []int) {
	if r.Groups == nil {
		return []requirement.Group{needs.GroupOf("", r)}, []int{size}
	}
	return r.Groups, needs.Spread(r, size)
}

// programs names the programs of a test.
func programs(r requirement.Requirement) string { return strings.Join(needs.Programs(r), " and ") }

// ask converts a Request for size nodes into a request to an owner of clusters.
func (m *Manager) ask(r Request, size int) lease.Request {
	a := lease.Request{
		Who: r.who(), Dir: filepath.Dir(r.Config.File), Flags: r.Flags, Shared: r.Requirement.Shared, Network: r.Config.Network,
		Quota: r.Config.Resources.MaxNodesOnMachine,
		Local: lease.Local{Test: r.Test, Package: r.Package, Faults: r.Faults, Disks: r.Disks, Announce: r.Announce, Terms: r.Terms},
	}
	a.Sinks = new(r.sinks)
	learnSecrets(r)
	if r.lacksSimulation() {
		a.Faults, a.Disks = false, false
	} else if isAway(r.Config) {
		a.Pods = new(r.Config.Kubernetes)
		a.Pods.PassEnv = passEnv(r.Config) // the cluster's owner may be another process, which cannot tell what the test has set
	}
	if needs.Programs(r.Requirement) != nil || a.Shared || reusable(r.Requirement, r.Config) { // a test gets only nodes that have its variables
		a.Env = nodeEnv(m.envOf())
	}
	if a.Quota > 0 {
		a.QuotaSource = AtOnce(r.Config).Source
	}
	groups, sizes := groupsOf(r.Requirement, size)
	for i, g := range groups {
		part := lease.Group{Name: g.Name, Nodes: sizes[i], Ports: g.Ports, Late: needs.Waiting(g, sizes[i]), Embedded: g.Embedded, Start: r.startTimeout(g.Program)}
		if p := r.Config.Programs[g.Program]; p != nil {
			part.Program, part.Ports = p.With(g.Args, g.Env, gobuild.IsGo(a.Env)), p.Ports
			part.Ready, part.Grace = r.Config.ReadyTimeout(p.Ready), r.Config.Grace(p.Stop)
		}
		a.Groups = append(a.Groups, part)
	}
	if !needs.RunsPrograms(r.Requirement) {
		a.Binary = &lease.Binary{
			Reuse: reusable(r.Requirement, r.Config), Stop: r.Config.StopTimeout(), CoverDir: r.CoverDir, Debug: r.Debug, Say: r.Say,
			Instrument: r.Config.Instrument, Env: m.binaryEnv,
		}
	}
	return a
}

// learnSecrets has the secrets in the environments and arguments of a test and its nodes masked from now on.
func learnSecrets(r Request) {
	secret.Learn(os.Environ()...) // again, because the test may have called Setenv
	secret.Learn(r.Requirement.Env...)
	secret.LearnArguments(r.Requirement.Args...)
	for _, g := range r.Requirement.Groups {
		secret.Learn(g.Env...)
		secret.LearnArguments(g.Args...)
	}
	for _, p := range r.Config.Programs { // a node may be restarted as any of them
		p.LearnSecrets()
	}
}

// isAway reports whether nodes are not on this machine.
func isAway(c *config.Config) bool { return c.Cluster.Engine == "kubernetes" }

// adapt adds the arguments and variables of a node's group to a program that the node is restarted as.
func (l *Lease) adapt(node int, p *config.Program) *config.Program {
	groups, _ := groupsOf(l.Request.Requirement, l.Size())
	for _, g := range groups {
		if g.Name == l.Nodes[node].Group() {
			return p.With(g.Args, g.Env, gobuild.IsGo(os.Environ()))
		}
	}
	return p
}

// who returns the name under which the test is shown to others that wait for its cluster.
func (r *Request) who() string {
	if r.Package == "" {
		return r.Test
	}
	return r.Test + " of " + r.Package
}

// find finds another process from which to lease a cluster of programs. There is none in three cases: the configuration asks for
// fresh clusters, the test has changed the environment of its nodes, or the test may inject network or disk faults, which only an
// owner can do.
func (m *Manager) find(ctx context.Context, s Situation, r Request) (finding, error) {
	// A cluster with late nodes belongs to one test.
	late := r.Requirement.LateNodes > 0 || slices.ContainsFunc(r.Requirement.Groups, func(g requirement.Group) bool { return g.Late || g.LateNodes > 0 })
	if simulated.On { // it can reach no other process
		return finding{}, nil
	}
	if late || r.Config.Cluster.Reuse == "never" || pool.Fingerprint(m.binaryEnv()) != m.firstEnv || r.Faults || r.Disks {
		return finding{}, nil
	}
	whatever := *r.Config
	whatever.Cluster.Mode = "auto" // only to get the size: no size is decided for a cluster that may not be started
	s.Config = &whatever
	size := Decide(s).Nodes
	if size == 0 {
		return finding{}, nil
	}
	ask := m.ask(r, size)
	ask.Manual = r.Config.Cluster.Mode == "manual"
	covered := ask.Flags.Has("-cover")
	ask.Flags = withoutCoverage(ask.Flags)
	found, err := m.finder.Find(ctx, &ask, m.run, m.pool.Host.Builder())
	if covered && found.Cluster == "" {
		found.Owner = nil // coverage counts only if the nodes exit before the tests of this binary end
	}
	return finding{found, ask.Size()}, err
}

// A finding says where to lease a cluster of size nodes.
type finding struct {
	remote.Found
	size int
}

// withoutCoverage returns the flags for a cluster that is up, which should be used even if it was
// not built for coverage.
func withoutCoverage(f gobuild.Flags) gobuild.Flags {
	f.Args = goflags.Without(f.Args, goflags.Coverage...)
	return f
}

// attached returns the configuration of the attached cluster that a test asks for; nil if it asks for none.
func (m *Manager) attached(r Request) *config.Attach {
	if name := r.Requirement.Program; name != "" && r.Config.Programs[name] == nil {
		return r.Config.Attach[name]
	}
	return nil
}
