package dist

import (
	"context"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/core/supervisor"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/logwatch"
	"github.com/distkit/dist/internal/node/functions"
	"github.com/distkit/dist/internal/private"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/session/call"
	"github.com/distkit/dist/internal/session/tenant"
	"github.com/distkit/dist/internal/text/spelling"
	"github.com/distkit/dist/runtime"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/manager"
)

// Require returns a cluster for the test, once all of its nodes are ready. The test keeps the
// cluster until it ends, including cleanups registered after the call. A second call by the same
// test or its subtests returns the same cluster. Options that conflict with that cluster fail the
// test.
//
// If no cluster is available, Require stops the test with a diagnosis. The test is skipped if it is
// [Optional], if the configuration says so, or if distributed tests are disabled; otherwise it
// fails. Like t.FailNow, Require must be called from the goroutine running the test.
//
// When the test ends, the nodes are stopped, unless [Reuse] or the configuration keeps them for
// later tests. The test then fails if a node had a problem that went unnoticed, such as a data race
// or a crash.
//
// Require sets these attributes on tests, but not on benchmarks. go test prints them as "attr"
// actions with -json, and as "=== ATTR" lines with -v.
//
//   - dist.outcome: start, reuse, skip or fail
//   - dist.reason: the reason, in one line
//   - dist.cluster, dist.nodes: the cluster's name and size
//   - dist.program: what the nodes run, if not the test binary
//   - dist.backend: what started the nodes: process, docker or kubernetes
//   - dist.code: the diagnosis code, if there is no cluster
//   - dist.artifacts: the artifacts directory, if the test failed or artifacts are always kept
func Require(t testing.TB, opts ...Option) *Cluster {
	t.Helper()
	r, err := required(opts)
	if err != nil {
		t.Fatalf("dist.Require: %v", finding.Finding{Kind: finding.Unusable}.Text(err.Error()))
	}
	h := runtime.Require(t, r)
	leased := tenant.Current.Get(scope.Named(h.Test()))
	faults := private.Wrap(leased.Faults.Logging(fault.Log{T: h.T(), Logf: h.Logf, Fail: h.Fail}))
	c := &Cluster{held: h, tester: enter(t, h), injector: faults, nodes: make([]*Node, len(h.Nodes))}
	for i, n := range h.Nodes {
		c.nodes[i] = &Node{held: h, tester: c.tester, injector: faults, node: n, log: leased.Logs[i], place: i}
	}
	return c
}

// Main runs the tests of a package. A TestMain consists of this call:
//
//	func TestMain(m *testing.M) { os.Exit(dist.Main(m)) }
//
// distgen writes that TestMain for packages that have none. In a TestMain of
// your own, the call must be the first statement: nodes run the same binary, so
// they start here, too. On a node, Main does not return. If something has to be
// set up before the tests, do it in the Run method of a wrapper, and pass the
// wrapper in place of m.
//
// While no test has or awaits a cluster, dist keeps no goroutines in the test
// process, so leak checks such as goleak.VerifyNone pass as before. A distributed
// test must register its check with t.Cleanup before it calls Require: a deferred
// check runs while the test still has its cluster. Engines for containers and pods
// are the exception: once used, they keep goroutines until Main returns.
func Main(m interface{ Run() int }) int { return runtime.Main(m) }

// Register makes fn callable on nodes. It is for functions that no generated
// bootstrap can name, such as the unexported functions of a helper package.
// Call Register in an init, unconditionally: the test process and the nodes
// must have the same functions. It panics if fn is not a package-level
// function.
func Register[In, Out any](fn func(context.Context, In) (Out, error)) { runtime.Register(fn) }

// RegisterFunc is [Register] for a function of [Cluster.Serve] or [Cluster.Do].
func RegisterFunc(fn func(context.Context) error) { functions.RegisterPlain(fn) }

// RegisterFuncArg is [Register] for a function of [Serve] or [Do].
func RegisterFuncArg[In any](fn func(context.Context, In) error) { functions.RegisterArg(fn) }

// RegisterErrors makes errors.Is find errs in the errors of Call, CallAll and
// CallNodes, if the function has returned one of errs, or has wrapped one. Of
// an error that is not registered, the test gets only the text. [Call] lists the
// errors of the standard library that need no registration.
//
// Call RegisterErrors in an init, unconditionally, in the package that declares
// the errors or in the tests:
//
//	var ErrNotLeader = errors.New("not the leader")
//
//	func init() { dist.RegisterErrors(ErrNotLeader) }
//
// Registered errors are told apart by their text, and errors with the same text
// by the order in which they were registered. An error that is registered
// already is passed over. RegisterErrors panics if an error is nil or cannot be
// compared.
func RegisterErrors(errs ...error) { runtime.RegisterErrors(errs...) }

// Local is a node as seen by the functions that run on it. [Self] returns it. Its methods are:
//
//	Name() string                   // "node-1" for index 0
//	Index() int                     // the node's index in its group
//	Size() int                      // the number of nodes in its group
//	Names() []string                // their names, by index
//	Group(name string) *LocalGroup  // the Size, Names and Addrs of any group
//	Dir() string                    // a data directory that survives restarts
//	Context() context.Context       // lasts until the test ends, unlike the ctx of a call
//	Cleanup(f func())               // runs f when the test ends or the node is stopped
//	Addr(port string) string        // the address that others dial
//	Addrs(port string) []string     // that address for each node in its group
//	ListenAddr(port string) string  // the address to bind
//	Listen(port string) (net.Listener, error)
//	ListenPacket(port string) (net.PacketConn, error)
//	Barrier(ctx context.Context, name string) error
//
// For their full documentation, see [runtime.Local] or run
//
//	go doc -all github.com/distkit/dist/runtime.Local
type Local = runtime.Local

// Self returns the node that a function runs on. ctx must be the context that
// the function was given, or a context derived from it. With any other context
// Self panics and says so.
func Self(ctx context.Context) *Local { return runtime.Self(ctx) }

// T returns a testing.TB for a function that runs on a node, for use with test helpers such as
// testify's require. ctx must be the context passed to the function, or one derived from it.
//
//	func spec(ctx context.Context, want int) (struct{}, error) {
//		t := dist.T(ctx)
//		require.Equal(t, want, cache.Len())
//		return struct{}{}, nil
//	}
//
// Messages appear in the test log immediately, with the node's name, file and line. Error fails the
// test. Fatal, FailNow and a failed [runtime.Local.Barrier] also end the function, and the call
// returns an error that says where. Cleanup and Context are those of [Self]: they last until the
// test ends, not just until the function returns. So do the effects of Setenv, Chdir and TempDir. A
// node cannot skip the test: Skip fails it.
func T(ctx context.Context) testing.TB { return runtime.T(ctx) }

// Eventually retries f until it passes. If limit expires first, it fails t with the last attempt's
// failures and stops it, like t.FailNow.
//
//	dist.Eventually(t, 10*time.Second, func(t testing.TB) {
//		require.Equal(t, want, cache.Get("k"))
//	})
//
// It works in a test, and with [T] on a node. Attempts are 1 to 100 ms apart. Each has its own
// goroutine and testing.TB, whose Context is done when time runs out. In a trial of package
// explore, an overloaded machine gets up to four times limit.
func Eventually(t testing.TB, limit time.Duration, f func(t testing.TB)) {
	t.Helper()
	runtime.Eventually(t, limit, f)
}

// Emit sends a value from a function on a node to the test, which reads it by [Events]. Values of one
// goroutine arrive in their order. If the test has not read 1,024 values of this type, Emit waits until it reads one, or until ctx ends. ctx must be
// the context that the function was given, or a context derived from it. T is restricted as the results of [Call] are.
func Emit[T any](ctx context.Context, v T) error { return runtime.Emit(ctx, v) }

// Events returns the values of type T that functions on a node emit, also those from before the
// call. Each value is returned once.
//
//	for e := range dist.Events[Elected](ctx, n) {
//		...
//	}
//
// A function that returns does not end the loop: another one may emit more. When ctx, the test or the
// node's process has ended, the loop still returns the values that are there, and ends. So a test that
// wants all values of one call ends ctx after that:
//
//	seen, over := context.WithCancel(ctx)
//	go func() {
//		defer over()
//		_, err = dist.CallAll(ctx, c, elect, struct{}{})
//	}()
//	for e := range dist.Events[Elected](seen, n) {
//		...
//	}
func Events[T any](ctx context.Context, n *Node) iter.Seq[T] { return runtime.Events[T](ctx, n.node) }

// A Cluster is a test's cluster, or one of its groups. It is valid until the test and its cleanups
// have finished, and is safe for concurrent use.
//
// [Cluster.Partition], [Cluster.Isolate], [Cluster.Link], [Cluster.Links] and [Cluster.Client]
// inject network faults, and [Cluster.Heal] ends them. See Faults in the package documentation.
type Cluster struct {
	held   *runtime.Held
	tester *tester
	nodes  []*Node
	group  string // "": it is the whole cluster
	injector
}

// ID returns the name of the cluster. No other cluster has the same name. Groups have the name
// of their cluster.
func (c *Cluster) ID() string { return c.held.ID }

// Size returns the number of nodes.
func (c *Cluster) Size() int { return len(c.nodes) }

// Group returns the nodes of one group as a cluster: its methods are about these nodes only.
// Network faults are those of links among them; for links between groups, see [Cluster.Links].
// Group panics if there is no group of that name.
func (c *Cluster) Group(name string) *Cluster {
	part := &Cluster{held: c.held, tester: c.tester, injector: private.Wrap(private.Get(c).ForGroup()), group: name}
	var names []string
	for _, n := range c.nodes {
		g := n.node.Group()
		if g == name && g != "" {
			part.nodes = append(part.nodes, n)
		}
		if g != "" && !slices.Contains(names, g) {
			names = append(names, g)
		}
	}
	switch {
	case len(part.nodes) > 0:
		return part
	case names == nil:
		panic(fmt.Sprintf("dist: Cluster.Group(%q): the test names no groups: add group=NAME to its directives, or use dist.Group", name))
	}
	panic(fmt.Sprintf("dist: Cluster.Group(%q): there is no such group; %sthere are %s", name, spelling.DidYouMean(name, names), strings.Join(names, ", ")))
}

// places are those of the nodes among all nodes of the test; nil if the cluster has all.
func (c *Cluster) places() []int {
	if c.group == "" {
		return nil
	}
	return placesOf(c.nodes)
}

func placesOf(nodes []*Node) []int {
	places := make([]int, len(nodes))
	for i, n := range nodes {
		places[i] = n.place
	}
	return places
}

// Nodes returns the nodes, by index. A cluster with groups has them in the order of the
// directives.
func (c *Cluster) Nodes() []*Node { return append([]*Node(nil), c.nodes...) }

// Node returns the node with an index from 0 to Size()-1. It panics if there is
// no such node.
func (c *Cluster) Node(i int) *Node {
	if i < 0 || i >= len(c.nodes) {
		panic(fmt.Sprintf("dist: Cluster.Node(%d) of a cluster of %d: indexes are 0 to %d", i, len(c.nodes), len(c.nodes)-1))
	}
	return c.nodes[i]
}

// Addrs returns the addresses of a named port on all nodes, as host:port, by
// index. If the test has not asked for the port, on any of these nodes, the test fails
// and the result is nil.
func (c *Cluster) Addrs(port string) []string {
	c.held.T().Helper()
	addrs := make([]string, len(c.nodes))
	for i, n := range c.nodes {
		if addrs[i] = n.node.Addr(port); addrs[i] == "" {
			c.held.NoPort("Cluster.Addrs", port, n.node)
			return nil
		}
	}
	return addrs
}

// Reused reports whether one of the nodes has served an earlier test.
func (c *Cluster) Reused() bool {
	return slices.ContainsFunc(c.nodes, func(n *Node) bool { return n.node.Used() })
}

// WaitHealthy waits until every node answers, or, if the nodes run a program,
// until every node is ready. If ctx ends first, the error names the nodes that
// do not answer or are not ready.
func (c *Cluster) WaitHealthy(ctx context.Context) error {
	return c.held.WaitHealthy(ctx, c.places())
}

// Join makes the test take part in the barriers of these names: from now on the
// nodes wait there until the test has called [Cluster.Barrier], too. While they
// wait, the test can do something to the cluster. Call Join before the
// functions that arrive at the barriers.
//
// If the test has groups of nodes, each has barriers of its own: call Join and Barrier of a
// [Cluster.Group].
func (c *Cluster) Join(names ...string) error { return c.held.Join(c.group, names...) }

// Barrier waits at a barrier where the nodes meet by [runtime.Local.Barrier].
//
// After [Cluster.Join] the test takes part: nobody goes on before all nodes and
// the test are there. Without Join the test only watches, and no node waits for
// it. Its first call for a name returns when all nodes have met there once,
// even if that was before the call. Its second call returns when they have met
// twice.
//
// The errors are those of [runtime.Local.Barrier]. Nodes that run a program
// have no barriers; use [Cluster.WaitHealthy] for them.
func (c *Cluster) Barrier(ctx context.Context, name string) error {
	return c.held.Barrier(ctx, c.group, name)
}

// Leave has barriers no longer wait for some nodes, for example because the test is going to kill
// them. Without Leave, the end of a node fails a barrier for all who wait there. A node
// that has left and comes to a barrier all the same waits for the others.
//
// If the test ends such a node while [CallAll] waits for it, that is no error of CallAll.
func (c *Cluster) Leave(nodes ...*Node) { c.held.Leave(placesOf(nodes)...) }

// A BarrierError reports a failed barrier. Use errors.As to find it, on a node or in the test. If a
// node's function returns it, the test gets a *RemoteError with the same text. Its fields are:
//
//	Name    string    // the barrier's name
//	Arrived []string  // node names, and "the test"
//	Missing []Missing // those that had not arrived, or have since exited
//	Err     error     // the context's error; nil if a node can no longer arrive
type BarrierError = runtime.BarrierError

// Missing describes a node, or the test, that has not reached a barrier. Its fields are:
//
//	Node   string
//	Reason string // where it is instead, or why it cannot arrive
//	Stack  string // stacks of the functions running on it; "" if it does not respond
type Missing = runtime.Missing

// A Node is one member of a test's cluster: a process with its descendants, a container or a pod.
// It remains valid across restarts, and is safe for concurrent use.
//
// If a fault such as Kill, Pause or Restart fails, so does the test. If the fault could not be
// injected at all, the test also stops: at once on the goroutine that called [Require], otherwise
// at its next call or fault. Use [Node.Try] for faults that may fail. The test log records each
// fault and how long it took. dist repairs the nodes before another test gets them.
//
// A [Shared] test cannot inject faults, because other tests may be using the nodes.
type Node struct {
	held   *runtime.Held
	tester *tester
	node   *manager.Node
	log    logwatch.Source
	place  int // among all nodes of the test
	injector
}

// Name returns the node's name, "node-1" for index 0, or "worker-1" if it is in the group
// worker.
func (n *Node) Name() string { return n.node.Name() }

// Index returns the node's place in its cluster, from 0; if the test has groups, in its group.
func (n *Node) Index() int { return n.node.Index() }

// PID returns the ID of the node's latest process, even if it has exited. It is 0 if the node has
// never started or has no process on this machine, as in a pod.
func (n *Node) PID() int { return n.node.PID() }

// Addr returns the address, as host:port, under which the test and other nodes
// reach a named port of this node. If the test has not asked for the port, the
// test fails and the result is empty.
func (n *Node) Addr(port string) string {
	n.held.T().Helper()
	addr := n.node.Addr(port)
	if addr == "" {
		n.held.NoPort("Node.Addr", port, n.node)
	}
	return addr
}

// Dir returns the node's data directory. Its contents survive restarts, and are discarded after the
// test unless a program's "reset" keeps them. For a node in a container or pod, Dir fails the test:
// use [Node.ReadFile], [Node.WriteFile] or [Node.Exec].
func (n *Node) Dir() string {
	n.held.T().Helper()
	dir, err := n.node.Dir()
	if err != nil {
		n.held.Errorf("dist: Node.Dir: %v", err)
	}
	return dir
}

// Log returns the name of the file with everything that the node has printed.
// The file is removed when the test ends. If the test has failed, its output
// shows the last lines of the file. DIST_ARTIFACTS_KEEP=always keeps the file of a
// test that passes.
func (n *Node) Log() string { return n.node.Log() }

// WaitLog waits until the node prints a line that matches a regular expression, and returns the line.
// A line that the node's present process has printed before the call counts, too. If the process
// ends without such a line, the error is a *LostError.
func (n *Node) WaitLog(ctx context.Context, pattern string) (string, error) {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return "", fmt.Errorf("wait for a line of %s: %w", n.Name(), err)
	}
	return n.node.WaitLog(ctx, re)
}

// Goroutines returns the stack traces of all goroutines on the node, in the Go runtime's format.
// The node must run the test binary. If it has exited, the error is a *LostError. The command
// "distkit dump" prints them from outside the test, and also works for programs that serve
// net/http/pprof.
func (n *Node) Goroutines(ctx context.Context) ([]byte, error) {
	return n.held.Goroutines(ctx, n.node)
}

// Profile returns a profile of the node for go tool pprof. The name is "heap",
// "allocs", "goroutine", "block", "mutex", "threadcreate", "cpu", or the name
// of a profile that the tests' own code has made by package runtime/pprof. The
// name "trace" gives a trace for go tool trace.
//
// The profile covers the next d. With d = 0 it has what the node has recorded
// so far. That is nothing for "cpu" and "trace". For "block" and "mutex" it
// depends on their rates, which the tests or the flags of go test set.
//
// Only nodes of the test binary have profiles. If the node is gone, the error
// is a *LostError.
func (n *Node) Profile(ctx context.Context, name string, d time.Duration) ([]byte, error) {
	return n.held.Profile(ctx, n.node, name, d)
}

// Running reports whether the node's process exists, even if paused. Unlike [Node.Wait], it does
// not keep an unexpected exit from failing the test.
func (n *Node) Running() bool { return n.node.Running() }

// An Exit is how a process has ended.
type Exit struct {
	Code   int    // exit status; -1 if a signal ended the process
	Signal string // "killed", "segmentation fault"; "" if it exited
	Cause  string `json:",omitempty"` // for a container: "oom" (out of memory), "daemon" (the daemon was stopped), "removed", or ""
}

// Success reports whether the process exited with status 0.
func (e Exit) Success() bool { return e.Code == 0 && e.Signal == "" }

// String is "exit status 2" or "signal: killed".
func (e Exit) String() string { return (*diagnostics.Exit)(&e).String() }

// Wait waits for the node's current process to exit, and returns its status. If it has already
// exited, Wait returns immediately. A nonzero status is not an error.
//
// A node that exits on its own fails the test, unless a fault explains it or it is a program with
// status 0. Calling Wait, before or after the exit, marks it as expected. After [Trigger.PowerOff],
// Wait also waits until unsynced writes are discarded. In a trial it excuses no panic.
func (n *Node) Wait(ctx context.Context) (Exit, error) {
	n.held.T().Helper()
	e, err := n.node.Wait(ctx)
	private.Get(n).Settle()
	return Exit(e), err
}

// Try returns a view of the node whose faults and calls return their errors without failing the
// test. Misuse of Serve or Do still fails it.
//
//	if err := n.Try().Restart(ctx); err == nil {
//		t.Error("it starts on damaged data")
//	}
//
// If the new process exits before it is ready, the error is a *[LostError] with its exit status and
// last log lines.
func (n *Node) Try() *Node {
	tried := *n
	tried.tester = nil
	tried.injector = private.Wrap(private.Get(n).Logging(fault.Log{T: n.held.T(), Logf: n.held.Logf}))
	return &tried
}

// Try is like [Node.Try], but for the cluster and all of its nodes.
func (c *Cluster) Try() *Cluster {
	tried := &Cluster{held: c.held, group: c.group, injector: c.injector} // on which other packages rely to fail the test
	for _, n := range c.nodes {
		tried.nodes = append(tried.nodes, n.Try())
	}
	return tried
}

// Kill ends the node and all its descendants by SIGKILL. It
// returns when the node is gone. No cleanup runs.
//
// Kill shows whether a program recovers from what it has written, not whether
// it calls fsync where it must: the kernel keeps what a killed process has
// written, synced or not. [Node.PowerOff] loses what was not synced.
//
// Under -cover, a node of the test binary exits by itself instead, a few
// milliseconds later, so that its coverage can be written. The coverage of a node
// that is paused, or that does not react within 2 seconds, is lost.
func (n *Node) Kill() error {
	n.held.T().Helper()
	return n.apply(context.Background(), fault.Kill, fault.Args{})
}

// Stop stops the node gracefully. A node that runs the test binary cancels [runtime.Local.Context],
// runs its cleanups and writes its coverage. A program is stopped as its "stop" setting says. If
// ctx is done first, the node is killed. A panic or fatal signal during shutdown fails the test.
func (n *Node) Stop(ctx context.Context) error {
	n.held.T().Helper()
	return n.apply(ctx, fault.Stop, fault.Args{})
}

// Restart starts the node again with the same name, addresses and Dir. A node
// that is still running is stopped first. Restart returns when the node
// answers, or when the program is ready. On a node of the test binary, the functions
// of [Node.Serve] run again, and Restart waits until they listen. What a call has started does not come back.
// A node with damaged files may refuse to start, which does not fail the test: see [Disk.FlipBits].
func (n *Node) Restart(ctx context.Context) error {
	n.held.T().Helper()
	return n.apply(ctx, fault.Restart, fault.Args{})
}

// RestartAs is Restart with another program of the configuration: an upgrade or
// a downgrade of this node. The other program is a [program.NAME] with
// arguments, "ready" and "stop" of its own, and with the same ports, since the
// addresses stay. The node keeps its directory, and the test's [Args] and [Env].
// What is missing of the program's "files" and "copy" is written; its "init" runs only
// if this is the node's first start.
//
// The program is built, and its ports are compared, before the node is stopped.
// If the program does not exist or has other ports, RestartAs returns an error,
// and the node runs on as before. A node that runs the test binary cannot become
// a program: that is an error, too. If the new program does not get ready, the
// node is down, and Restart starts the former program.
//
// The node runs the new program until the test ends, through further restarts.
// Then the cluster goes back to its own program. With reset = "none", its own
// program has to read the data that the other program wrote. If it does not get
// ready with that data, the cluster starts anew.
func (n *Node) RestartAs(ctx context.Context, program string) error {
	n.held.T().Helper()
	return n.apply(ctx, fault.RestartAs, fault.Args{Program: program})
}

// Pause stops the node and all its descendants by SIGSTOP. It
// returns when they have stopped. Connections stay open, and nobody answers on
// them.
func (n *Node) Pause() error {
	n.held.T().Helper()
	return n.apply(context.Background(), fault.Pause, fault.Args{})
}

// Resume lets a paused node go on, by SIGCONT.
func (n *Node) Resume() error {
	n.held.T().Helper()
	return n.apply(context.Background(), fault.Resume, fault.Args{})
}

// Failpoint has the node's program do something when it next comes to a failpoint, a comment in
// its code such as
//
//	// gofail: var beforeSave struct{}
//
// The program needs failpoints = true in its [program.NAME]. The terms are those of
// go.etcd.io/gofail, for example:
//
//   - panic, and 1*off->panic for the second time that it comes there
//   - sleep(300) for 300 milliseconds, sleep("2s")
//   - return("disk full") for a failpoint whose comment has code for that, 10%return(true) one time in ten
//   - off, or nothing, to end it
//
// Failpoint returns when the program knows. The name may have the path of the package before
// it, and must if several packages have such a failpoint. An unknown name, or terms that gofail
// does not understand, are errors.
//
// If a panic that the test has asked for ends the process, that does not fail the test: [Node.Wait]
// waits for it, and Restart starts the node again. Any other exit is still a crash. A failpoint
// lasts until the process ends, so that a restarted node has none, or until the test ends.
func (n *Node) Failpoint(ctx context.Context, name, terms string) error {
	n.held.T().Helper()
	return n.apply(ctx, fault.Failpoint, fault.Args{Name: name, Terms: terms})
}

// These are the outcomes of a Call besides a result. errors.As finds them in the
// error of the call.
type (
	// A RemoteError is an error returned by the function on the node. errors.Is matches the errors
	// that [Call] lists. Its field is:
	//
	//	Text string // the original error's text
	RemoteError = runtime.RemoteError
	// A PanicError reports that the function panicked. Its fields are:
	//
	//	Value string // the argument of panic, as text
	//	Stack string // the stack trace on the node
	PanicError = runtime.PanicError
	// A LostError reports that the node exited before it replied. Its fields are:
	//
	//	Node      string
	//	Op        string                 // the interrupted operation
	//	Reason    string                 // such as "killed by the test", if the test caused the exit
	//	Exit      diagnostics.Exit       // converts to Exit
	//	At        time.Time              // when the exit was seen
	//	Log       []string               // the last lines of the node's log
	//	Diagnosis *diagnostics.Diagnosis // nil if the test caused the exit
	LostError = supervisor.LostError
)

// Call runs fn on a node and returns what fn returns. fn is a package-level
// function that distgen has found in the tests, or that was registered with
// [Register]. A function literal or a method value is an error: it may hold
// variables that only the test process has.
//
// # Arguments and results
//
// In and Out cross between processes as copies. These types arrive unchanged:
// numbers, strings, slices, arrays, maps, pointers, structs with exported
// fields, time.Time, generated protobuf messages, and types that both marshal and
// unmarshal themselves (binary, text or CBOR). At most 1 GiB crosses at once. These
// are the exceptions:
//
//   - A nil []byte as the whole argument or result arrives as an empty one.
//   - An empty slice or map in a field tagged omitempty arrives as nil. A value in
//     a field tagged omitzero arrives as the zero value if its IsZero says so.
//   - A pointer to a nil slice, map or pointer arrives as a nil pointer.
//   - A time.Time has the offset of its zone, but not the zone's name and rules. If
//     the offset is not in whole minutes, as before zones were standardised, the
//     time is off by the seconds: pass t.UTC().
//   - A protobuf message arrives as from proto.Marshal and proto.Unmarshal, with its
//     unknown fields. It may lack required fields, unless it was generated by gogo
//     or by github.com/golang/protobuf before v1.4.
//
// A type that would lose something on the way is an error:
//
//   - channels, functions and complex numbers;
//   - interfaces, whose concrete type would be lost; pass an error as its text;
//   - structs with unexported fields, or with fields tagged json:"-" or
//     cbor:"-";
//   - structs with an embedded field whose marshalling leaves out the other
//     fields;
//   - structs in which two fields cross by the same name, because of a tag or an
//     embedded struct;
//   - types that marshal themselves but do not unmarshal, such as a password
//     that writes itself as stars;
//   - values that contain themselves, for example by a pointer to their parent;
//   - dynamic protobuf messages, and extendable messages of google.golang.org/protobuf
//     that have an extension or an unknown field; pass the bytes from proto.Marshal.
//
// # Errors
//
// A mistake that keeps the call from being made also fails the test: a function
// that is not registered, an argument that cannot cross, a node that is nil or
// runs a program. On a node from [Node.Try] it is only returned.
//
// The context of fn ends with ctx. errors.As tells three outcomes apart: fn has
// returned an error (*[RemoteError]), fn has panicked (*[PanicError]; the node
// lives on), the node is gone (*[LostError]). If ctx ends first, the error is
// that of ctx. If fn answers within 300 ms after a deadline, the error also
// contains that answer, for example who was missing at a barrier.
//
// The type of an error that fn returns does not cross, so errors.As does not
// find it. errors.Is finds these errors if fn has returned or wrapped them:
//
//   - context.Canceled, context.DeadlineExceeded
//   - io.EOF, io.ErrUnexpectedEOF
//   - os.ErrNotExist, os.ErrExist, os.ErrPermission, os.ErrClosed,
//     os.ErrInvalid, os.ErrDeadlineExceeded
//   - net.ErrClosed, errors.ErrUnsupported
//   - a syscall.Errno, such as syscall.ECONNREFUSED
//   - errors that were given to [RegisterErrors]
//
// # State
//
// Each node has package variables of its own. A node does not see what the test
// process writes to its variables. A later call on the same node sees what an
// earlier call wrote. It needs no lock for that if the earlier call returned
// before the later call began.
func Call[In, Out any](ctx context.Context, n *Node, fn func(context.Context, In) (Out, error), in In) (Out, error) {
	r := testOf(n)
	r.stopIfDoomed()
	var out Out
	f, err := runtime.Lookup(fn)
	switch {
	case err != nil:
		err = call.Mistake(err)
	case n == nil:
		err = call.Mistake(fmt.Errorf("call %s: the node is nil", runtime.ShortName(f.Name)))
	default:
		out, err = runtime.Call[In, Out](ctx, n.node, f, in)
	}
	if r.blames(err) {
		r.held.T().Helper()
		r.held.Fail(err)
	}
	return out, err
}

// Restart restarts a node, like [Node.Restart], and then calls fn on it, like [Call]. If the
// restart fails, so does the test, and fn is not called.
func Restart[In, Out any](ctx context.Context, n *Node, fn func(context.Context, In) (Out, error), in In) (Out, error) {
	n.held.T().Helper()
	if err := n.Restart(ctx); err != nil {
		var zero Out
		return zero, err
	}
	return Call(ctx, n, fn, in)
}

// CallAll runs fn on every node of a cluster at once and returns the results by
// index. If nodes fail, the other nodes' results are still there. The error has
// the errors of all nodes that failed, each with the node's name. A node that
// is gone comes first, because the errors of others may follow from that.
func CallAll[In, Out any](ctx context.Context, c *Cluster, fn func(context.Context, In) (Out, error), in In) ([]Out, error) {
	if c != nil {
		c.held.T().Helper()
		return CallNodes(ctx, c.nodes, fn, in)
	}
	f, err := runtime.Lookup(fn)
	if err == nil {
		err = fmt.Errorf("call %s: the cluster is nil", runtime.ShortName(f.Name))
	}
	if r := current(); r != nil {
		r.held.T().Helper()
		r.held.Fail(err)
	}
	return nil, err
}

func called(nodes []*Node) []*manager.Node {
	called := make([]*manager.Node, len(nodes))
	for i, n := range nodes {
		called[i] = n.node
	}
	return called
}

// CallNodes is CallAll on some nodes of a cluster. The results come in the
// order of the list. If a node is nil, the error says so and nothing is called.
// An empty list has an empty result.
func CallNodes[In, Out any](ctx context.Context, nodes []*Node, fn func(context.Context, In) (Out, error), in In) ([]Out, error) {
	r := testOf(nodes...)
	r.stopIfDoomed()
	var outs []Out
	f, err := runtime.Lookup(fn)
	switch i := slices.Index(nodes, nil); {
	case err != nil:
		err = call.Mistake(err)
	case i >= 0:
		err = call.Mistake(fmt.Errorf("call %s: node %d of the list is nil", runtime.ShortName(f.Name), i))
	default:
		outs, err = runtime.CallAll[In, Out](ctx, called(nodes), f, in)
	}
	if r.blames(err) {
		r.held.T().Helper()
		r.held.Fail(err)
	}
	return outs, err
}
