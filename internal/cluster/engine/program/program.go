package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/engine/launch"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/noproxy"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/text/clip"
	"github.com/distkit/dist/internal/text/shellword"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Spec is one node of a program's cluster.
type Spec struct {
	Program    *config.Program
	Executable *Executable
	View       config.View   // the cluster from this node; its Dir is made if it is not there
	Env        []string      // what the program's env is added to; nil: os.Environ()
	Log        string        // file its output is appended to; "": the engine makes one
	Ready      time.Duration // how long it may take to be ready: config.ReadyTimeout; 0: as long as ctx
	Grace      time.Duration // how long it may take to stop: config.Grace; 0: as long as ctx

	Addr netip.Addr       // of the container, if the program has an image
	Host *namespaces.Host // the network that it and its commands are started in; nil: that of this process
	Disk *volume.Volume   // that it has, and not its commands; nil: none of its own
	Away *engine.Away     // where it is; nil: on this machine

	NoWait bool   // Start returns as soon as the process exists
	Gofail string // the address at which the program is told of failpoints; "": it has none
	Keep   bool   // Prepare leaves what the directory has, and writes only missing files

	// Dial reaches what a container binds where this process cannot; nil: it can.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	// Spawned, if not nil, is called when the process has started, long before it is ready.
	Spawned func(engine.Node)

	Launch launch.Options // set by dist, for the node's own process
}

func (s *Spec) node() *config.NodeView { return &s.View.Nodes[s.View.Index] }

// runs is the executable, or the image, for people.
func (s *Spec) runs() string {
	if s.Program.Image != "" {
		return s.Program.Image
	}
	return s.Executable.Path
}

// typed is a line for the evidence: the command by which people start the node's program, or,
// with a path, another one where the node is.
func (s *Spec) typed(path string, args []string) string {
	argv := append([]string{cmp.Or(path, s.Executable.Path)}, args...)
	if s.Program.Image != "" {
		argv = []string{"docker", "run", "--rm"}
		if s.Program.User != "" {
			argv = append(argv, "--user="+s.Program.User)
		}
		for _, name := range slices.Sorted(maps.Keys(s.Program.Env)) {
			argv = append(argv, "--env="+name) // the value may be a secret
		}
		if s.Program.Memory > 0 {
			argv = append(argv, "--memory="+strconv.FormatInt(s.Program.Memory, 10))
		}
		if s.Program.CPUs > 0 {
			argv = append(argv, "--cpus="+strconv.FormatFloat(s.Program.CPUs, 'f', -1, 64))
		}
		if path != "" {
			argv = append(argv, "--entrypoint="+path)
		}
		argv = append(append(argv, s.Program.Image), args...)
	}
	return "command: " + shell(argv[0], argv[1:])
}

// expand fills in the node's templates, except its files, which may be large.
func (s *Spec) expand() (*config.Expanded, error) {
	p := *s.Program
	p.Texts = nil
	return s.expandAll(&p)
}

func (s *Spec) expandAll(p *config.Program) (*config.Expanded, error) {
	x, err := p.Expand(s.View)
	if err != nil {
		return nil, &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhaseConfig, Code: diagnostics.ConfigInvalid, Op: "fill in the templates of program " + s.Program.Name,
			Node: s.node().Name, Name: s.Program.Name, Err: err,
		}}
	}
	return x, nil
}

// Check returns what is wrong with the node's templates and arguments. It starts nothing.
func (s *Spec) Check() error {
	x, err := s.expandAll(s.Program)
	if err != nil {
		return err
	}
	if flag := lostInShell(slices.Concat(x.Command, x.Entrypoint, x.Args)); flag != "" {
		return &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhaseConfig, Code: diagnostics.ConfigInvalid, Op: "pass arguments to program " + s.Program.Name,
			Node: s.node().Name, Name: s.Program.Name,
			Err: fmt.Errorf(`its shell script would never read %s: write ["sh", "-c", 'exec SERVER "$@"', "sh"]`, flag),
		}}
	}
	return nil
}

// env is the environment of the node and of its commands. A container has that of its image.
func (s *Spec) env(x *config.Expanded) []string {
	var env []string
	if s.Program.Image == "" {
		if env = s.Env; env == nil {
			env = os.Environ()
		}
		if s.Away != nil {
			env = engine.Elsewhere(env)
		} else {
			env = gobuild.WithSearchPath(env, s.Program.Path)
		}
		env = append(env[:len(env):len(env)], "PWD="+s.node().Dir)
	}
	ownProxy := false
	for _, name := range slices.Sorted(maps.Keys(x.Env)) {
		env = append(env, name+"="+x.Env[name])
		ownProxy = ownProxy || x.Env[name] != "" && noproxy.IsProxy(name)
	}
	if ownProxy { // it may be the system under test
		return env
	}
	return append(env, noproxy.Exempt(env, s.clusterAddrs)...)
}

// clusterAddrs returns all addresses of the cluster that the node's templates can name.
func (s *Spec) clusterAddrs() []string {
	all := s.given()
	for _, g := range s.View.Groups {
		for _, n := range g.Nodes {
			all = slices.AppendSeq(all, maps.Values(n.Addr))
		}
	}
	return all
}

// container is what the node, or a command beside it, runs in; nil if the program has no image.
func (s *Spec) container(beside bool) *engine.Container {
	if s.Program.Image == "" {
		return nil
	}
	return &engine.Container{Image: s.Executable.Key, Addr: s.Addr, User: s.Program.User, Beside: beside, Memory: s.Program.Memory, CPUs: s.Program.CPUs}
}

// beside is a command of the program's section, which helps the node.
func (s *Spec) beside(x *config.Expanded, argv []string) (engine.Command, error) {
	user, err := s.user()
	c := engine.Command{Args: argv, Env: s.env(x), Dir: s.node().Dir, Host: s.Host, User: user, Container: s.container(true)}
	if s.Away != nil {
		away := *s.Away
		away.Beside, c.Away = true, &away
	}
	return c, err
}

// Start starts the node and returns when the node is ready. If the node does not get ready,
// Start kills it and returns an *engine.Error, or ctx's error if ctx was cancelled. The
// working directory is the node's own (View.Dir).
func Start(ctx context.Context, e engine.Engine, s Spec) (engine.Node, error) {
	s.Program = s.withFlagsInPlace(ctx, e)
	x, err := s.expand()
	if err != nil {
		return nil, err
	}
	dir := s.node().Dir
	if s.Program.Image == "" && s.Away == nil {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Op: "create the directory of " + s.node().Name, Node: s.node().Name, Path: dir, Err: err}}
		}
	}
	user, err := s.user()
	if err != nil {
		return nil, err
	}
	args := x.Args
	if len(x.Command) > 1 {
		args = slices.Concat(x.Command[1:], x.Args)
	}
	entrypoint := ""
	if len(x.Entrypoint) > 0 {
		entrypoint, args = x.Entrypoint[0], slices.Concat(x.Entrypoint[1:], x.Args)
	}
	if s.Program.Package != "" { // the executable is in a directory of dist
		gobuild.MarkUsed(s.Executable.Path)
	}
	st := &start{Spec: s, check: s.check(e, x, true), entrypoint: entrypoint, args: args, begin: time.Now(), oom: host.OOMKills()}
	st.stranger = st.check.answered(ctx, st.check.addrs)
	env := s.env(x)
	if s.Gofail != "" {
		env = append(env, "GOFAIL_HTTP="+s.Gofail)
	}
	if file := s.Launch.Assertions; file != "" {
		env = antithesis.With(env, file)
	}
	node, err := run(ctx, e, engine.Command{Path: cmp.Or(entrypoint, s.Executable.Path), Args: args, Env: env, Dir: dir, Log: s.Log, Host: s.Host, Disk: s.Disk, User: user, Container: s.container(false), Away: s.Away, Launch: s.Launch})
	if err != nil {
		if ee, ok := errors.AsType[*engine.Error](err); ok {
			ee.Node, ee.Name, ee.Image = s.node().Name, s.Program.Name, s.Program.Image
			if ee.Image != "" {
				ee.Details = append(ee.Details, s.typed(entrypoint, args))
			}
			diagnostics.Gather(ctx, &ee.Failure) // now, because the node's directory is about to be removed
		}
		return nil, s.timedOut(err, s.slow("starting"))
	}
	st.spawn, st.begin = time.Since(st.begin), time.Now()
	if s.Spawned != nil {
		s.Spawned(node)
	}
	if s.NoWait {
		return node, nil
	}
	if err := st.await(ctx, node); err != nil {
		node.Kill()
		left := e.Sweep([]engine.Node{node})
		ee, ok := errors.AsType[*engine.Error](err)
		if !ok || ee.Exit == nil {
			return nil, err
		}
		st.investigate(ctx, &ee.Failure)
		if ee.Exit.Code == 0 {
			if len(left) > 0 {
				ee.Details = append(ee.Details, "the program put itself into the background, as "+strings.Join(left, ", ")+", which has been ended")
			}
			ee.Details = append(ee.Details, "if the program puts itself into the background, add the flag that keeps it in the foreground")
		}
		return nil, err
	}
	return node, nil
}

// run starts a command by the engine, and tries again if its file is busy. A file that has
// just been written can still be open in another process: one that was forked at that time,
// and has not reached its own exec.
func run(ctx context.Context, e engine.Engine, c engine.Command) (engine.Node, error) {
	for pause := time.Millisecond; ; pause *= 2 {
		n, err := e.Run(ctx, c)
		if err == nil || !errors.Is(err, syscall.ETXTBSY) || pause > 100*time.Millisecond {
			return n, err
		}
		time.Sleep(pause)
	}
}

// A start is a process that is not ready yet.
type start struct {
	Spec
	check      *check
	entrypoint string // of a container; "": that of its image
	args       []string
	begin      time.Time
	spawn      time.Duration // how long the engine took to start it
	oom        *uint64
	stranger   string // an address where somebody listened before; ""
}

// await returns when the process is ready, or when it cannot get ready any more.
func (st *start) await(ctx context.Context, n engine.Node) error {
	waiting, stop := context.WithCancel(ctx)
	if st.Ready > 0 {
		waiting, stop = context.WithTimeout(ctx, st.Ready)
	}
	defer stop()
	go func() {
		select {
		case <-n.Done():
			stop()
		case <-waiting.Done():
		}
	}()
	c := st.check
	if c.log != nil {
		c.log.file, c.log.offset = n.LogFile(), n.LogFrom()
	}
	last, final := c.poll(waiting)
	taken := false
	if last == nil && !st.ours(waiting, n) {
		last, taken = fmt.Errorf("%s: the process that answers there had listened before the program started", st.stranger), true
	}
	select {
	case <-n.Done():
		exit := n.Exit()
		f := st.failure(n, nil)
		f.Exit, f.OOMBefore, f.Given = &exit, st.oom, st.given()
		return &engine.Error{Failure: f}
	default:
	}
	switch {
	case last == nil:
		return nil
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	}
	f := st.failure(n, last)
	f.Code, f.PID = diagnostics.ProgramNotReady, n.PID()
	f.Details = append([]string{"asked: " + c.what}, f.Details...)
	if len(c.addrs) > 0 {
		f.Address = c.addrs[0]
		if errors.Is(last, syscall.ENETUNREACH) && loopback(f.Address) {
			f.Code = diagnostics.AddrUnavailable
		}
	}
	if taken {
		f.Code, f.Address = diagnostics.AddrInUse, st.stranger
	}
	if final && c.ready.Exec != nil { // the command of ready could not run, which is not the program's fault
		f.Phase, f.Code, f.Path = diagnostics.PhaseExec, "", c.exec.Args[0]
		if e, ok := errors.AsType[*engine.Error](last); ok {
			f.Path = e.Path
		}
	}
	if f.Limit = st.Ready; final {
		f.Limit = f.Elapsed.Round(time.Millisecond)
	} else if deadline, ok := ctx.Deadline(); ok && ctx.Err() != nil {
		if f.Limit = deadline.Sub(st.begin); st.Program.Image != "" && f.Limit < st.spawn {
			// The daemon has had more of the time than the program.
			return st.timedOut(ctx.Err(), overdue(fmt.Sprintf("the daemon was slow: it took %v to start %s, which left too little time to become ready", st.spawn.Round(time.Millisecond), f.Node)), f.Log...)
		}
	}
	if st.Away == nil {
		diagnostics.Gather(ctx, &f) // while the process is there
	}
	if st.Disk != nil && c.ready.Exec != nil { // that command runs without the disk
		for _, socket := range volume.HiddenSockets(st.node().Dir) {
			f.Details = append(f.Details, volume.ExplainHidden(f.Node, socket))
		}
	}
	f.Facts.Listening = listeners(n.PID())
	if listens := f.Facts.Listening; len(listens) > 0 {
		f.Details = append(f.Details, "it listens on "+strings.Join(listens, ", "))
	} else if listens != nil && len(c.addrs) > 0 {
		f.Details = append(f.Details, "it listens on no port")
	}
	return &engine.Error{Failure: f}
}

// investigate looks for the cause of an early exit outside the program, while the other nodes still hold
// their ports, memory and files. The program and its children must be gone.
func (st *start) investigate(ctx context.Context, f *diagnostics.Failure) {
	switch inUse := diagnostics.Diagnose(*f).Code == diagnostics.AddrInUse; {
	case st.Away != nil:
		f.Facts.Missing = []string{"the state of the node's machine"}
	case inUse && st.check.alone: // in the test's network, that address is another socket
		f.Facts.Missing = []string{"who held the address in the node's own network"}
	case inUse:
		f.Address = cmp.Or(st.stranger, st.check.answered(ctx, slices.Sorted(maps.Values(st.node().Listen))))
	}
	diagnostics.Gather(ctx, f) // unless it has facts by now
}

// given returns the addresses at which the nodes of the cluster listen, or at which dist
// listens for them.
func (s *Spec) given() []string {
	var all []string
	for _, n := range s.View.Nodes {
		all = slices.AppendSeq(slices.AppendSeq(all, maps.Values(n.Listen)), maps.Values(n.Addr))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (st *start) failure(n engine.Node, err error) diagnostics.Failure {
	return diagnostics.Failure{
		Phase: diagnostics.PhaseHandshake, Op: fmt.Sprintf("start program %s as %s", st.Program.Name, st.node().Name),
		Node: st.node().Name, Name: st.Program.Name, Err: err, Path: st.runs(), Image: st.Program.Image, Elapsed: time.Since(st.begin),
		Log: engine.LogTail(n), Details: []string{st.typed(st.entrypoint, st.args)},
	}
}

func loopback(addr string) bool {
	a, err := netip.ParseAddrPort(addr)
	return err == nil && a.Addr().IsLoopback()
}

// shell returns a command as a user would type it.
func shell(path string, args []string) string {
	const most = 2000
	var b strings.Builder
	for i, word := range append([]string{path}, args...) {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(shellword.QuoteIfNeeded(word))
		if b.Len() > most {
			return clip.Bytes(b.String(), most)
		}
	}
	return strings.ReplaceAll(b.String(), "\n", "␊")
}

// ours reports whether it may be the node's own process that answers. If it is not, another
// process has the port, and ours gives the node time to fail. If nobody listened there before
// the start, ours accepts any listener after a second: another process can listen for the
// program, such as the proxy of a container.
func (st *start) ours(ctx context.Context, n engine.Node) bool {
	var patience <-chan time.Time
	if st.stranger == "" {
		timer := time.NewTimer(time.Second)
		defer timer.Stop()
		patience = timer.C
	}
	for pause := time.Millisecond; ; pause = min(2*pause, maxPause) {
		if st.Program.Image != "" || st.Away != nil || simulated.On || len(st.check.addrs) == 0 || listensOn(n.PID(), st.check.addrs) {
			return true
		}
		select {
		case <-time.After(pause):
		case <-patience:
			return true
		case <-ctx.Done(): // the process has ended, or the time is up
			return st.stranger == ""
		}
	}
}

// Healthy checks once whether a node that was ready still is. Readiness by log cannot be
// checked again: such a node is healthy while it runs, unless NoWait says that its log has not been read yet. The error is an *engine.Error.
func Healthy(ctx context.Context, e engine.Engine, s Spec, n engine.Node) error {
	x, err := s.expand()
	if err != nil {
		return err
	}
	c := s.check(e, x, s.NoWait)
	if c.log != nil {
		c.log.file, c.log.offset = n.LogFile(), n.LogFrom()
	}
	err = c.once(ctx)
	failure := diagnostics.Failure{
		Phase: diagnostics.PhaseCall, Code: diagnostics.ProgramUnhealthy, Op: "check the health of " + s.node().Name, Node: s.node().Name,
		Name: s.Program.Name, PID: n.PID(), Err: err, Details: []string{"asked: " + c.what}, Log: engine.LogTail(n),
	}
	select {
	case <-n.Done():
		exit := n.Exit()
		failure.Code, failure.Exit, failure.Err, failure.Details = "", &exit, nil, nil
	default:
		if err == nil {
			return nil
		}
	}
	return &engine.Error{Failure: failure}
}

// Attached checks once whether a node of an attached cluster answers as its ready says.
// Without ready, its ports have to accept connections. The error is an *engine.Error.
func Attached(ctx context.Context, e engine.Engine, a *config.Attach, v config.View) error {
	node := v.Nodes[v.Index]
	failed := func(code diagnostics.Code, err error, details ...string) error {
		return &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhasePrepare, Code: code, Op: "check " + node.Name + " of cluster " + a.Name,
			Node: node.Name, Name: a.Name, Err: err, Details: details,
		}}
	}
	exec, err := a.Ready.Expand(v)
	if err != nil {
		return failed(diagnostics.ConfigInvalid, err)
	}
	c := &check{ready: &a.Ready, addr: node.Addr, exec: engine.Command{Args: exec, Env: os.Environ()}, engine: e}
	c.plan(slices.Sorted(maps.Keys(node.Addr)))
	if err := c.once(ctx); err != nil {
		return failed(diagnostics.ClusterUnreachable, err, "asked: "+c.what)
	}
	return nil
}

// Stop asks a node to end, by the signal of its program's stop. It kills the node if that
// still runs when the grace or ctx ends. Stop returns when the node and its descendants
// are gone. killed reports whether Stop had to kill the node. The error is an *engine.Error,
// and says that the node could not be ended.
func (s *Spec) Stop(ctx context.Context, n engine.Node) (killed bool, err error) {
	kill := func() error {
		if err := n.Kill(); err != nil {
			return &engine.Error{Failure: diagnostics.Failure{
				Phase: diagnostics.PhaseStop, Op: "kill " + s.node().Name, Node: s.node().Name, Name: s.Program.Name, PID: n.PID(), Err: err,
			}}
		}
		return nil
	}
	signal := s.Program.Stop.Signal
	if signal == "" && s.Program.Image == "" {
		signal = "SIGTERM"
	}
	if signal == "SIGKILL" {
		return false, kill()
	}
	if err := n.Interrupt(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return true, kill() // this system does not have the signal
	}
	var over <-chan time.Time
	if s.Grace > 0 {
		timer := time.NewTimer(s.Grace)
		defer timer.Stop()
		over = timer.C
	}
	select {
	case <-n.Done():
		return false, nil
	case <-over:
	case <-ctx.Done():
	}
	return true, kill()
}

// Reset runs the program's reset command, or makes its request, for one node. Its error is an
// *engine.Error with the command's last lines, unless ctx was cancelled.
func Reset(ctx context.Context, e engine.Engine, s Spec) error {
	if s.Program.Reset.Mode == "send" {
		return s.request(ctx)
	}
	x, err := s.expand()
	if err != nil {
		return err
	}
	if len(x.Reset) == 0 {
		return nil
	}
	return s.succeed(ctx, e, x, x.Reset, diagnostics.Failure{Code: diagnostics.ProgramReset, Op: "reset " + s.node().Name})
}

// succeed runs a command in the node's directory. If it does not exit with status 0, the error
// is an *engine.Error of the given failure.
func (s *Spec) succeed(ctx context.Context, e engine.Engine, x *config.Expanded, argv []string, f diagnostics.Failure) error {
	begin := time.Now()
	c, err := s.beside(x, argv)
	if err != nil {
		return err
	}
	r, err := command(ctx, e, c)
	if ctx.Err() != nil {
		cause := s.slow("starting " + argv[0] + " for")
		if r.started {
			cause = overdue("the time ran out while this command was running: " + shell(argv[0], argv[1:]))
		}
		return s.timedOut(ctx.Err(), cause, r.said...)
	}
	if err == nil && r.exit == (diagnostics.Exit{}) {
		return nil
	}
	f.Phase, f.Node, f.Name, f.Image, f.Err = diagnostics.PhasePrepare, s.node().Name, s.Program.Name, s.Program.Image, err
	f.Details, f.Elapsed, f.Log = []string{s.typed(argv[0], argv[1:])}, time.Since(begin), r.said
	if f.Code == diagnostics.ProgramReset {
		if f.Phase = diagnostics.PhaseCall; s.Program.Image != "" {
			f.Details = []string{"command: " + shell("docker", append([]string{"exec", "CONTAINER"}, argv...))}
		}
	}
	if err == nil {
		f.Exit = &r.exit
	}
	return &engine.Error{Failure: f}
}

// Directory returns where the node's directory is, and whose. The error is an *engine.Error.
func (s *Spec) Directory() (engine.Directory, error) {
	user, err := s.user()
	d := engine.Directory{Path: s.node().Dir, User: user, Away: s.Away}
	if s.Program.Image != "" {
		d.Image, d.Owner = s.Executable.Key, s.Program.User
	}
	return d, err
}

// Prepare gives the node a fresh directory, and there what the program needs to start for the
// first time: its files and copies, and what its init commands make. The error is an
// *engine.Error, unless ctx was cancelled.
func Prepare(ctx context.Context, e engine.Engine, s Spec) error {
	x, err := s.expandAll(s.Program)
	if err != nil {
		return err
	}
	d, err := s.Directory()
	if err != nil {
		return err
	}
	d.Files, d.Copy, d.Keep = x.Files, s.Program.Copy, s.Keep
	if err := e.Prepare(ctx, d); err != nil {
		if ee, ok := errors.AsType[*engine.Error](err); ok {
			ee.Op, ee.Node = "prepare the directory of "+s.node().Name+": "+ee.Op, s.node().Name
			diagnostics.Gather(ctx, &ee.Failure) // now, because the files that have filled the disk are about to be removed
		}
		return s.timedOut(err, s.slow("preparing the files of"))
	}
	for _, argv := range x.Init {
		if err := s.succeed(ctx, e, x, argv, diagnostics.Failure{Code: diagnostics.ProgramInit, Op: "prepare " + s.node().Name}); err != nil {
			return err
		}
	}
	return nil
}

// A result is how a command ended.
type result struct {
	exit    diagnostics.Exit
	said    []string // its last lines
	started bool
}

// command is runToEnd with a temporary log.
func command(ctx context.Context, e engine.Engine, c engine.Command) (_ result, err error) {
	if c.Log, err = newLog(e); err != nil {
		return result{}, err
	}
	defer os.Remove(c.Log)
	r, err := runToEnd(ctx, e, c)
	r.said = engine.Tail(c.Log, engine.LogLines)
	return r, err
}

// newLog creates a file for the output of a command. The caller removes it.
func newLog(e engine.Engine) (string, error) {
	root, err := e.Root()
	if err != nil {
		return "", err
	}
	log, err := os.CreateTemp(root, "command-*.log")
	if err != nil {
		return "", err
	}
	return log.Name(), log.Close()
}

// runToEnd runs a command whose words are c.Args, and returns when it has exited. It kills the
// command when ctx ends. The engine treats the command as a node, so it cannot outlive the run.
func runToEnd(ctx context.Context, e engine.Engine, c engine.Command) (result, error) {
	c.Path, c.Args = c.Args[0], c.Args[1:]
	if c.Container == nil && c.Away == nil { // otherwise names mean what they mean there
		path, err := gobuild.LookPath(c.Path, c.Dir, c.Env)
		if err != nil {
			return result{}, fmt.Errorf("%s: %w", path, err)
		}
		c.Path = filepath.Clean(path)
		if c.Dir == "" {
			c.Dir = filepath.Dir(c.Log)
		}
		if err := os.MkdirAll(c.Dir, 0o700); err != nil {
			return result{}, err
		}
	}
	n, err := run(ctx, e, c)
	if err != nil {
		return result{}, err
	}
	select {
	case <-n.Done():
	case <-ctx.Done():
		n.Kill()
	}
	e.Sweep([]engine.Node{n})
	return result{exit: n.Exit(), started: true}, ctx.Err()
}
