package dist

import (
	"fmt"
	"time"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/requirement"
)

// An Option says one thing that a test needs, like one word of the //dist:
// directive. If a test has both options and a directive, they must agree. There
// is one exception: a size that the test computes may be smaller than the size in
// the directive.
type Option struct {
	set    func(*requirement.Requirement)
	err    error
	noWait bool // it is for a start only
}

func option(err error, set func(*requirement.Requirement)) Option { return Option{set: set, err: err} }

// Nodes asks for n nodes, 1 to 4096: nodes=N in a directive. The test gets
// exactly n, unless it has a [Min]. Without Nodes the size is default_nodes of
// the configuration, or Min if that is more. max_nodes of the configuration is
// the upper limit.
func Nodes(n int) Option {
	return option(needs.CheckSize("nodes", n), func(r *requirement.Requirement) { r.Nodes = n })
}

// Min is the smallest size with which the test still means something: min=N in
// a directive. The test gets fewer nodes than [Nodes] asks for, but at least n,
// if the configuration or the machine allows no more.
func Min(n int) Option {
	return option(needs.CheckSize("min", n), func(r *requirement.Requirement) { r.Min = n })
}

// Program makes the nodes run the [program.NAME] of distributed.toml instead of
// the test binary: program=NAME in a directive. The name of a cluster that is
// attached, [attach.NAME], works as well.
func Program(name string) Option {
	return option(needs.CheckProgram(name), func(r *requirement.Requirement) { r.Program = name })
}

// Ports gives each node an address for each of the named ports: ports=a,b in a
// directive. The addresses are known before any node starts. Names consist of
// letters, digits, "-" and "_", and begin with a letter. A program declares its
// ports in distributed.toml instead.
func Ports(names ...string) Option {
	return option(needs.CheckPorts(names...), func(r *requirement.Requirement) { r.Ports = append(r.Ports, names...) })
}

// Late keeps the nodes of a [Group] from starting with the others: late in a directive. The nodes have
// names and addresses, which the others know, and start when the test calls [Node.Start].
func Late() Option { return option(nil, func(r *requirement.Requirement) { r.Late = true }) }

// Embedded makes the nodes objects in the test's process, which [Embed] starts: embedded in a directive. A test that injects faults
// is then simulated.
func Embedded() Option { return option(nil, func(r *requirement.Requirement) { r.Embedded = true }) }

// Args adds arguments to those of the nodes' [program.NAME], for this test. They are templates as the args in
// distributed.toml. The test gets a cluster that was started with the same ones. Where the test has groups, all programs get
// them, or those of one [Group] alone. [Node.Start] takes Args too.
//
// dist puts the new arguments where the program will read them. In a Go program, flags go before the operands, as in
// "server [flags] DIR". A configured argument that is no flag may also be a subcommand, as in "server start", so dist runs the
// program with -h. A new flag that the help text lists goes before that argument, and any other goes after it. In programs that
// are not written in Go, and in images, the new arguments go last, or before a final "{{.Dir}}" that follows "-flag=value".
func Args(args ...string) Option {
	return option(nil, func(r *requirement.Requirement) { r.Args = append(r.Args, args...) })
}

// Env adds variables to the environment of the nodes' [program.NAME], for this test, each as NAME=value. The
// values are templates as the env in distributed.toml. The test gets a cluster that was started with the same ones.
// Where the test has groups, all programs get them, or those of one [Group] alone.
func Env(vars ...string) Option {
	return option(nil, func(r *requirement.Requirement) { r.Env = append(r.Env, vars...) })
}

// Group asks for nodes of one kind, where a test needs several kinds: group=NAME in a
// directive, of which there is then one for each group. The options are Nodes, which has to be
// there, Min, Program, Ports, Late, Embedded, Args and Env.
//
//	c := dist.Require(t, dist.Group("broker", dist.Nodes(3)), dist.Group("worker", dist.Nodes(4)))
//
// See [Cluster.Group].
func Group(name string, opts ...Option) Option {
	r, err := required(opts)
	if err == nil {
		err = needs.CheckGroup(name)
	}
	for _, w := range needs.Words {
		if err == nil && !w.OfNodes() && w.Value(&r) != nil {
			err = fmt.Errorf("dist.Group(%q): %s applies to the test, not to a group: pass it to dist.Require", name, w.Name)
		}
	}
	if err == nil && r.Groups != nil {
		err = fmt.Errorf("dist.Group(%q): groups cannot be nested", name)
	}
	return option(err, func(all *requirement.Requirement) { all.Groups = append(all.Groups, needs.GroupOf(name, r)) })
}

// Reuse is the word reuse of a directive. It lets the test take over the cluster of an earlier test
// with the same nodes and ports, and lets later tests take over its own. That happens only if no
// goroutine, socket or child process was left behind. Package variables keep their values.
func Reuse() Option { return option(nil, func(r *requirement.Requirement) { r.Reuse = true }) }

// Shared lets other tests use the cluster: shared in a directive. The test finds the data that other tests have left, and cannot
// inject faults. A program's cluster serves several tests at once. Nodes of the test binary serve the tests of a package in turn: the
// first [Cluster.Serve] of a function starts it, and later ones find it running.
func Shared() Option { return option(nil, func(r *requirement.Requirement) { r.Shared = true }) }

// Optional skips the test, instead of failing it, if the test cannot have a
// cluster: optional in a directive. An image that cannot be pulled, built or
// started still fails the test, since its name may be misspelt.
func Optional() Option { return option(nil, func(r *requirement.Requirement) { r.Optional = true }) }

// Timeout is how long the test waits for its cluster: timeout=30s in a
// directive.
func Timeout(d time.Duration) Option {
	return option(needs.CheckTimeout(d), func(r *requirement.Requirement) { r.Timeout = d })
}

// required is what options come to.
func required(opts []Option) (requirement.Requirement, error) {
	var r requirement.Requirement
	for _, o := range opts {
		if o.noWait {
			return r, fmt.Errorf("dist.NoWait is an option of Node.Start: use late=N for nodes that must not start with the others")
		}
		if o.set == nil {
			return r, fmt.Errorf("an empty dist.Option: use the functions Nodes, Min, Ports, …")
		}
		if o.err != nil {
			return r, o.err
		}
		o.set(&r)
	}
	return r, nil
}
