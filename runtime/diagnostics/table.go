package diagnostics

import (
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/text/platform"
)

// The codes. The word after DIST says which part of the world is concerned:
// EXEC starting a file, NODE a node's process, ADDR addresses, LIMIT what the
// system allows, DIR directories, CONFIG and MODE what the configuration says,
// BOOTSTRAP the generated file and TestMain, SIZE how many nodes, CLUSTER those
// that others own or that run already, PROGRAM nodes that run one, ENGINE what
// starts nodes, TIME deadlines, USE how the library is called, LEFT what a test
// left behind. A code never changes its meaning.
const (
	ExecNotFound    Code = "DIST-EXEC-NOTFOUND"
	ExecInterpreter Code = "DIST-EXEC-INTERPRETER"
	ExecPermission  Code = "DIST-EXEC-PERMISSION"
	ExecNoExecMount Code = "DIST-EXEC-NOEXEC-MOUNT"
	ExecFormat      Code = "DIST-EXEC-FORMAT"
	ExecBusy        Code = "DIST-EXEC-BUSY"
	ExecArgsTooLong Code = "DIST-EXEC-ARGS-TOO-LONG"

	NodeExitEarly        Code = "DIST-NODE-EXIT-EARLY"
	NodeInitPanic        Code = "DIST-NODE-INIT-PANIC"
	NodeFlags            Code = "DIST-NODE-FLAGS"
	NodeTestMain         Code = "DIST-NODE-TESTMAIN"
	NodeHandshakeTimeout Code = "DIST-NODE-HANDSHAKE-TIMEOUT"
	NodeNoChannel        Code = "DIST-NODE-NO-CHANNEL"
	NodeChannel          Code = "DIST-NODE-CHANNEL"
	NodeRecursion        Code = "DIST-NODE-RECURSION"
	NodeExit             Code = "DIST-NODE-EXIT"
	NodeSignal           Code = "DIST-NODE-SIGNAL"
	NodePodGone          Code = "DIST-NODE-POD-GONE"
	NodeContainerGone    Code = "DIST-NODE-CONTAINER-GONE"
	NodeOutOfMemory      Code = "DIST-NODE-OUT-OF-MEMORY"
	NodePanic            Code = "DIST-NODE-PANIC"
	NodeHandlerPanic     Code = "DIST-NODE-HANDLER-PANIC"
	NodeRace             Code = "DIST-NODE-RACE"
	NodeAssertion        Code = "DIST-NODE-ASSERTION"
	NodeHung             Code = "DIST-NODE-HUNG"
	NodeServe            Code = "DIST-NODE-SERVE"
	NodeNotListening     Code = "DIST-NODE-NOT-LISTENING"
	NodeExitUnnoticed    Code = "DIST-NODE-EXIT-UNNOTICED"

	AddrInUse       Code = "DIST-ADDR-IN-USE"
	AddrExhausted   Code = "DIST-ADDR-EXHAUSTED"
	AddrUnavailable Code = "DIST-ADDR-UNAVAILABLE"
	AddrPermission  Code = "DIST-ADDR-PERMISSION"
	AddrResolve     Code = "DIST-ADDR-RESOLVE"

	LimitFiles       Code = "DIST-LIMIT-FILES"
	LimitFilesSystem Code = "DIST-LIMIT-FILES-SYSTEM"
	LimitProcesses   Code = "DIST-LIMIT-PROCESSES"
	LimitPIDs        Code = "DIST-LIMIT-PIDS-CGROUP"
	LimitMemory      Code = "DIST-LIMIT-MEMORY"
	LimitMachine     Code = "DIST-LIMIT-MACHINE"

	DirPermission Code = "DIST-DIR-PERMISSION"
	DirFull       Code = "DIST-DIR-FULL"
	DirReadOnly   Code = "DIST-DIR-READ-ONLY"
	DirMissing    Code = "DIST-DIR-MISSING"

	ConfigInvalid Code = "DIST-CONFIG-INVALID"
	ConfigMissing Code = "DIST-CONFIG-MISSING"
	ConfigProgram Code = "DIST-CONFIG-PROGRAM"
	ConfigPort    Code = "DIST-CONFIG-PORT"

	BootstrapMissing  Code = "DIST-BOOTSTRAP-MISSING"
	BootstrapStale    Code = "DIST-BOOTSTRAP-STALE"
	BootstrapTestMain Code = "DIST-BOOTSTRAP-TESTMAIN"

	SizeMaxNodes Code = "DIST-SIZE-MAX-NODES"
	SizeCI       Code = "DIST-SIZE-CI"
	SizeMachine  Code = "DIST-SIZE-MACHINE"

	ModeOff    Code = "DIST-MODE-OFF"
	ModeManual Code = "DIST-MODE-MANUAL"
	ModeShort  Code = "DIST-MODE-SHORT"

	ClusterBusy        Code = "DIST-CLUSTER-BUSY"
	ClusterGone        Code = "DIST-CLUSTER-GONE"
	ClusterSize        Code = "DIST-CLUSTER-SIZE"
	ClusterUnfit       Code = "DIST-CLUSTER-UNFIT"
	ClusterUnreachable Code = "DIST-CLUSTER-UNREACHABLE"
	ClusterVersion     Code = "DIST-CLUSTER-VERSION"
	ClusterRefused     Code = "DIST-CLUSTER-REFUSED"
	ClusterTeardown    Code = "DIST-CLUSTER-TEARDOWN"

	ProgramBuild      Code = "DIST-PROGRAM-BUILD"
	ProgramVersion    Code = "DIST-PROGRAM-VERSION"
	ProgramFailpoints Code = "DIST-PROGRAM-FAILPOINTS"
	ProgramInstrument Code = "DIST-PROGRAM-INSTRUMENT"
	ProgramNotReady   Code = "DIST-PROGRAM-NOT-READY"
	ProgramProbe      Code = "DIST-PROGRAM-PROBE"
	ProgramUnhealthy  Code = "DIST-PROGRAM-UNHEALTHY"
	ProgramReset      Code = "DIST-PROGRAM-RESET"
	ProgramInit       Code = "DIST-PROGRAM-INIT"
	ProgramStop       Code = "DIST-PROGRAM-STOP"

	EnginePlatform    Code = "DIST-ENGINE-PLATFORM"
	EngineUnavailable Code = "DIST-ENGINE-UNAVAILABLE"
	EngineImage       Code = "DIST-ENGINE-IMAGE"
	EngineBuild       Code = "DIST-ENGINE-BUILD"
	EngineStart       Code = "DIST-ENGINE-START"
	EngineMissing     Code = "DIST-ENGINE-MISSING"
	EngineGone        Code = "DIST-ENGINE-GONE"
	EngineVersion     Code = "DIST-ENGINE-VERSION"

	TimeDeadline Code = "DIST-TIME-DEADLINE"
	TimeStart    Code = "DIST-TIME-START"
	TimeCanceled Code = "DIST-TIME-CANCELED"

	UseParallel     Code = "DIST-USE-PARALLEL"
	UseFuzz         Code = "DIST-USE-FUZZ"
	UseSynctest     Code = "DIST-USE-SYNCTEST"
	UseConflict     Code = "DIST-USE-CONFLICT"
	UseClosure      Code = "DIST-USE-CLOSURE"
	UseMethodValue  Code = "DIST-USE-METHOD-VALUE"
	UseUnregistered Code = "DIST-USE-UNREGISTERED"
	UseValue        Code = "DIST-USE-VALUE"

	LeftGoroutine  Code = "DIST-LEFT-GOROUTINE"
	LeftListener   Code = "DIST-LEFT-LISTENER"
	LeftConnection Code = "DIST-LEFT-CONNECTION"
	LeftChild      Code = "DIST-LEFT-CHILD"

	FaultIneffective Code = "DIST-FAULT-INEFFECTIVE"

	Unknown Code = "DIST-UNKNOWN"
)

// Codes returns every code there is, in the order of the documentation.
func Codes() []Code {
	codes := make([]Code, len(table()))
	for i, r := range table() {
		codes[i] = r.code
	}
	return codes
}

// A row is everything that is known about one diagnosis before it happens.
//
// Problem, causes and remedies are templates: {word} stands for a fact of the
// failure (see facts in diagnose.go). A template with a fact that is not known
// is passed over, so a row lists the precise words first and ends with ones
// that are always true.
type row struct {
	code     Code
	title    string   // a short clause, the heading in the documentation
	problem  string   // completes "cannot OPERATION: "; "" is the title
	causes   []string // the first one whose facts are known is taken
	explain  string   // a paragraph for the documentation
	evidence string   // what is looked at, for the documentation
	remedies []remedy // all whose facts are known and whose system it is
	retry    time.Duration
	reduce   bool
	skip     bool
	mistake  bool // may well be the author's, so it fails even an optional test
}

// Skippable reports whether a test that is optional, or whose configuration says unavailable =
// "skip", is skipped for this diagnosis. It is not for a likely mistake of the test's author, such
// as a misspelt image: the test would never run, and nobody would notice. Whatever the code, a test
// is not skipped for a node that crashes or a program that does not compile.
func (c Code) Skippable() bool {
	r := find(c)
	return r == nil || !r.mistake
}

// A remedy is one thing to do, on the operating system it helps on.
type remedy struct {
	on   string // runtime.GOOS, "unix" for all but Windows, "" for every one
	text string // lines after the first are Go code
}

// suits reports whether the remedy helps on goos.
func (r remedy) suits(goos string) bool {
	return r.on == "" || r.on == goos || r.on == "unix" && goos != "windows"
}

// always makes remedies that help everywhere.
func always(texts ...string) []remedy {
	rs := make([]remedy, len(texts))
	for i, text := range texts {
		rs[i] = remedy{text: text}
	}
	return rs
}

// find returns the row of code, or nil.
func find(code Code) *row {
	i := slices.IndexFunc(table(), func(r *row) bool { return r.code == code })
	if i < 0 {
		return nil
	}
	return table()[i]
}

// unconfirmed is the cause of an exit for which only the node's own log blames the machine.
const unconfirmed = "the node reported a shortage that dist could not find on the machine; it logged: {unconfirmed}"

// table is made when something goes wrong, which it does not in most processes.
var table = sync.OnceValue(func() []*row {
	return []*row{
		// EXEC

		{
			code:     ExecNotFound,
			title:    "the executable does not exist",
			problem:  "{path} was not found",
			causes:   []string{"{path} does not exist", "{err}"},
			explain:  "For a test binary, something may have emptied the temporary directory where `go test` built it while the tests were running. For a program, its `command` in distributed.toml may be misspelled, or the program is not installed.",
			evidence: "the system's error, whether the file exists",
			remedies: []remedy{
				{"", "check the name: for a program, `command` in [program.NAME] of distributed.toml, or `ready.exec` there; a bare name is looked up in PATH"},
				{"", "if the name is correct, install or rebuild the program"},
				{"unix", "if the file was in the temporary directory, exclude that directory from cleanup jobs, or build elsewhere: GOTMPDIR=DIR go test ./..."},
			},
		}, {
			code:     ExecInterpreter,
			title:    "the executable's interpreter is missing",
			problem:  "{path} needs {interpreter}, which is missing",
			causes:   []string{"{path} exists, but its interpreter {interpreter} does not", "{err}"},
			explain:  "The file exists, but the system reports \"no such file or directory\" because something it needs is missing. For a script, that is the interpreter named on its first line. For a program, it is the dynamic loader it was linked against: a program built against glibc does not start on a system with musl, for instance.",
			evidence: "the first line of the script, or the loader that the ELF header names",
			remedies: []remedy{
				{"", "correct the first line of the script, and check that the line does not end in a carriage return"},
				{"", "install {interpreter}"},
				{"linux", "build a Go program without cgo, so that it needs no loader: CGO_ENABLED=0"},
			},
		}, {
			code:    ExecPermission,
			title:   "the file is not executable",
			problem: "{path} cannot be executed",
			causes: []string{
				"{path} is a directory{if-directory}",
				"{path} has no execute permission (mode {mode}){if-noexecbit}",
				"{err}",
			},
			explain:  "The file exists, but this user cannot execute it: it has no execute bit, the user lacks search permission on a parent directory, or a security policy (SELinux, AppArmor, seccomp) forbids it.",
			evidence: "mode and owner of the file, and the user that the test runs as",
			remedies: []remedy{
				{"", "name the file itself, not its directory{if-directory}"},
				{"unix", "chmod +x {path}{if-not-directory}"},
				{"linux", "check that this user has search permission on every parent directory: namei -l {path}"},
				{"darwin", "check that this user has search permission on each parent directory: ls -ld DIRECTORY"},
				{"linux", "if the mode is correct, look for denials by a security policy: ausearch -m avc, dmesg"},
				{"darwin", "if the file was downloaded: xattr -d com.apple.quarantine {path}"},
				{"darwin", "check the file's mode and owner, and allow it under Privacy & Security"},
				{"", "check the file's permissions and owner, and those of the directories above it"},
			},
		}, {
			code:     ExecNoExecMount,
			title:    "the file is on a file system mounted noexec",
			problem:  "{path} cannot be executed",
			causes:   []string{"{mount} is mounted noexec: no file on it can be executed"},
			explain:  "Some hardened systems mount /tmp or home directories with the option noexec. `go test` builds test binaries under GOTMPDIR (by default TMPDIR, or /tmp), and if that directory is noexec, it fails before dist runs. So this diagnosis occurs only for programs, and for test binaries that were moved. If a program has a `package`, dist builds it in the user's cache directory.",
			evidence: "the mount flags of the file system that the file is on",
			remedies: []remedy{
				{"", "build programs in another directory: XDG_CACHE_HOME=DIR go test ./...{if-built}"},
				{"", "move the file to another file system, or build on another one: GOTMPDIR=$HOME/tmp go test ./..."},
				{"linux", "as root: mount -o remount,exec {mount}"},
				{"darwin", "as root: mount -u -o exec {mount}"},
			},
		}, {
			code:     ExecFormat,
			title:    "the file is not a program for this machine",
			problem:  "{path} is not a program for this machine",
			causes:   []string{"{path} is {format}; this machine runs {platform}", "{err}"},
			explain:  "The file has an execute bit, but the system cannot run its contents. It was built for another operating system or processor, or it is a script whose first line names no interpreter, or it is empty or incomplete.",
			evidence: "the first bytes of the file: ELF, Mach-O, PE or text",
			remedies: []remedy{
				{"", "build the program for this machine: unset GOOS and GOARCH, or set them to {platform}"},
				{"unix", "a script needs a first line such as #!/bin/sh"},
				{"linux", "to run foreign programs through an emulator, install qemu-user and binfmt support"},
				{"darwin", "for amd64 programs on Apple silicon: softwareupdate --install-rosetta"},
			},
		}, {
			code:     ExecBusy,
			title:    "the file is still being written",
			problem:  "{path} is still open for writing",
			causes:   []string{"some process has {path} open for writing", "{err}"},
			explain:  "A program cannot be started while any process has its file open for writing. A process forked during the build can hold such a descriptor briefly after the build has closed its own. That resolves itself; the error persists only if a process really keeps writing.",
			evidence: "the system's error",
			remedies: []remedy{
				{"linux", "find the writer: fuser -v {path}"},
				{"", "write the program under another name and rename it when it is complete"},
			},
			retry: 50 * time.Millisecond,
		}, {
			code:     ExecArgsTooLong,
			title:    "arguments and environment are too long",
			problem:  "arguments and environment are too long",
			causes:   []string{"the arguments and the environment of {path} are longer than the system allows for a new process", "{err}"},
			explain:  "The system limits the total length of arguments and environment. The limit is a quarter of the stack limit on Linux (and 128 KiB for a single string), and 1 MiB on macOS.",
			evidence: "the system's error",
			remedies: []remedy{
				{"", "shorten `args` and `env` of the program in distributed.toml: put long values into a file"},
				{"unix", "check the size of the environment, and unset large variables: env | wc -c"},
				{"linux", "raise the stack limit, because arguments may take a quarter of it: ulimit -s 65536"},
			},
		},

		// NODE

		{
			code:     NodeExitEarly,
			title:    "a node exited during startup",
			problem:  "{node} exited during startup ({exit})",
			causes:   []string{"it crashed: {crash}", "it exited on its own; its last message: {lastlog}", "it exited on its own before it became ready, and logged nothing"},
			explain:  "The process started but exited before it became ready. If the node runs the test binary, it exited during package initialization, flag parsing or TestMain. A program usually logs why it exited.",
			evidence: "the node's exit status or signal, how long it ran, the last lines of its log",
			remedies: always(
				"if it refuses to run as root, set `user` in its section of distributed.toml{if-program}{if-root}",
				"fix the problem reported in the program's log, or start the program by hand with the command in the evidence{if-program}",
				"fix the problem reported in the node's log, or change the init function so that it does not exit on a node{if-spoke}{if-binary}",
				"look for os.Exit, log.Fatal and system calls in init functions and package variable initializers, in the tests and in the packages they import{if-not-program}",
				"run just the initialization code, without dist: go test -run '^$' .{if-not-program}",
			),
		}, {
			code:     NodeInitPanic,
			title:    "package initialization panicked on a node",
			problem:  "{node} exited during startup ({exit})",
			causes:   []string{"{initfunc} panicked: {panic}", "package init panicked: {panic}", "package init panicked"},
			explain:  "Each node re-executes the test binary, which runs every init function and package variable initializer again. One of them panicked. Often it needs a resource that only one process can hold (a port, a lock file, a registration), or depends on an environment variable or the working directory.",
			evidence: "the panic message and the first goroutine's stack, in the node's log",
			remedies: always(
				"fix {initfunc}; if it acquires something that only one process can hold, such as a port, move that code into the test or into the function that the node runs",
				"if an init function acquires something that only one process can hold, such as a port, move that code into the test or into the function that the node runs",
				"run just the test binary's initialization code: go test -run '^$' .",
			),
		}, {
			code:     NodeFlags,
			title:    "a node rejected its flags",
			problem:  "{node} exited during startup ({exit})",
			causes:   []string{"it was given an unknown flag: {flag}", "it rejected its command line"},
			explain:  "Either an init function or a TestMain called flag.Parse before the test binary became a node, or a program has `args` that its version does not accept.",
			evidence: "the exit status, and the message of package flag, or pflag, in the node's log",
			remedies: always(
				"remove {flag} from `args` in [program.{name}] of distributed.toml, or use a version of the program that has this flag{if-program}",
				"do not call flag.Parse in an init function; in your own TestMain, call it in the Run method of the value that you pass to dist.Main",
				"for a program, compare `args` in distributed.toml with the output of its -help",
			),
		}, {
			code:     NodeTestMain,
			title:    "TestMain exited before it reached dist.Main",
			problem:  "{node} exited during startup ({exit})",
			causes:   []string{"TestMain panicked before it reached dist.Main: {panic}", "this package's TestMain does something before dist.Main, or does not reach it"},
			explain:  "The package has its own TestMain. A node is the same binary and runs the same TestMain, so all code before dist.Main also runs on every node. If that code exits, no node ever starts.",
			evidence: "the package's own TestMain, exit status, the last lines of the node's log",
			remedies: mainRemedies,
		}, {
			code:    NodeHandshakeTimeout,
			title:   "a node did not start in time",
			problem: "{node} did not respond within {limit}",
			causes: []string{
				"the process is stopped: by SIGSTOP, by a debugger, or because it tried to read from the terminal{if-stopped}",
				"{initfunc} had not returned: {blocked}",
				"the node's startup code had not returned: {blocked}",
				"it is running, but its startup code is blocked or slow; its last message: {lastlog}",
				"it is running, but its startup code (package init, TestMain, the program's own startup) is blocked or slow",
			},
			explain:  "The process is alive but has not become ready. The usual reasons: an init function is waiting for something (the network, a lock held by the test process, standard input), a program takes longer than `ready.timeout`, or the machine is overloaded.",
			evidence: "how long dist waited, the stacks of the node's goroutines, the last lines of its log; on Linux also the state of its process, and the load and memory of the machine",
			remedies: always(
				"make sure nothing stops the node: no SIGSTOP in an init function, no waiting debugger{if-stopped}",
				"{initfunc} runs on every node; if it waits for something that a node does not have, move that code into the test{if-waits}",
				"allow more time: DIST_CLUSTER_START_TIMEOUT={longer}, start_timeout in [cluster] of distributed.toml, or timeout={longer} in the directive",
				"run just the initialization code, and see whether it finishes: go test -run '^$' -timeout 30s .",
				"for a program, check that `ready` in distributed.toml probes something that the program actually serves",
			),
			retry:  time.Second,
			reduce: true,
		}, {
			code:     NodeNoChannel,
			title:    "a process was started as a node, but has no connection to a test",
			problem:  "this process was started as a node, but has no control channel",
			causes:   []string{"its environment marks it as a node, but the channel that a node inherits from the test process is missing or of the wrong kind; the process stops here, because it could otherwise start nodes endlessly", "{err}"},
			explain:  "A process learns from its environment that it is a node, and then checks that it inherited a file descriptor for its control channel, the connection to the test process. Without this descriptor it must not continue as a test: it would start its own nodes, and those would start more. This happens when a process on a node re-executes the test binary with a copied environment, or when a wrapper (`go test -exec`, a debugger) closes descriptors.",
			evidence: "the process's environment, and the file descriptor that should be its control channel (its connection to the test process)",
			remedies: always(
				"if your code starts the test binary, do not pass on an environment that was copied while a node started",
				"if `go test -exec` or another wrapper starts the test binary, make the wrapper preserve descriptors above 2",
			),
		}, {
			code:     NodeChannel,
			title:    "other code wrote to the node's control channel",
			problem:  "{node} sent data that dist cannot read",
			causes:   []string{"something on the node wrote to its control channel, which is descriptor 3: {err}", "something on the node wrote to its control channel, which is descriptor 3"},
			explain:  "A node and its test process communicate over descriptor 3 of the node. Other code on the node may use the same number for something else, such as a socket passed on by a supervisor, or a pipe of its own. That code then writes into the control channel.",
			evidence: "the unreadable data on the control channel (the node's connection to the test process), the last lines of the node's log",
			remedies: always(
				"look in init functions, also those of imported packages, for code that uses a descriptor by its number, such as os.NewFile(3, …) or the LISTEN_FDS protocol; do not run that code on nodes",
				"trace what the node writes to its descriptors: strace -f -e trace=write go test ./...",
			),
		}, {
			code:     NodeRecursion,
			title:    "the test binary re-executes itself recursively",
			problem:  "{node} started this test binary again, which did the same",
			causes:   []string{"code that runs before TestMain, or instead of dist.Main, starts os.Args[0] or os.Executable() in every new process: {recursion}", "code that runs before TestMain, or instead of dist.Main, starts os.Args[0] or os.Executable() in every new process"},
			explain:  "Some packages re-execute their test binary as a helper process. That code must not run in the helper process too, or every process starts another. dist stops this chain once it is a few processes deep.",
			evidence: "how many processes have started each other, the last lines of the node's log",
			remedies: always(
				"do not start the test binary from its own child processes or on nodes: set a variable in the child's environment, and check for it first",
			),
		}, {
			code:     NodeExit,
			title:    "a node exited while it was in use",
			problem:  "{node} exited ({exit})",
			causes:   []string{"dist.T reported a failure after its test: {reported}", "it crashed: {crash}", "it exited without a panic: os.Exit, log.Fatal, or main returned; its last message: {lastlog}", "it exited without a panic: os.Exit, log.Fatal, or main returned"},
			explain:  "The node's process exited on its own while the test was still using it. Code under test that calls os.Exit or log.Fatal terminates the whole node, and so does runtime.Goexit in the last goroutine.",
			evidence: "exit status, the last lines of the node's log",
			remedies: always(
				"look for os.Exit and log.Fatal in the code that ran on the node; return an error instead{if-not-reported}",
				"if the node is supposed to exit, stop it from the test with Node.Stop or Node.Kill{if-not-reported}",
				"fix the failure that dist.T reported{if-reported}",
			),
		}, {
			code:     NodeSignal,
			title:    "a node was killed by a signal",
			problem:  "{node} {fate} ({exit})",
			causes:   []string{"it received {signal}, which dist did not send; the kernel's OOM killer has killed processes ({oomkills} so far), possibly including this one", "it crashed with {signal}: {crash}", "it crashed with {signal}; its last message: {lastlog}{if-explained}", "it received {signal}, which dist did not send", "{exit}"},
			explain:  "The test did not ask for this signal. It may come from a kill command, the kernel's OOM killer, or a container shutting down. SIGSEGV and SIGBUS indicate a crash outside Go's control (cgo). A program raises SIGABRT itself, for example after a failed assertion. If the node crashed during startup, dist does not try to start it again.",
			evidence: "the signal that killed the node, the number of OOM kills, memory limits and usage",
			remedies: []remedy{
				{"linux", "look for the reason in the kernel's log: dmesg | tail, journalctl -k -n 20"},
				{"darwin", "check Console.app under Crash Reports, and: log show --last 5m --predicate 'eventMessage contains \"kill\"'"},
				{"", "for a crash in cgo code, get a traceback: GOTRACEBACK=crash go test ./..."},
			},
		}, {
			code:     NodePodGone,
			title:    "a node's pod is gone",
			problem:  "the pod of {node} is gone",
			causes:   []string{"{podend}", "{err}", "Kubernetes terminated the pod"},
			explain:  "A node that runs in a Kubernetes pod exits with that pod. Kubernetes terminates a pod if its machine is drained or short of resources, or if the pod exceeds its memory limit. A pod also exits when it loses its connection to the test, as it does if the API server goes down.",
			evidence: "the reason that Kubernetes gives for the pod's termination",
			remedies: always("run the tests again", "if the pod ran out of memory, raise its limit: memory = \"4Gi\" in [kubernetes] of distributed.toml", "if the cluster uses spot or autoscaled machines, use a namespace whose pods run on long-lived ones: namespace in [kubernetes] of distributed.toml"),
			retry:    time.Second,
		}, {
			code:     NodeContainerGone,
			title:    "a node's container is gone",
			problem:  "the container of {node} is gone",
			causes:   []string{"the Docker or Podman daemon was stopped or restarted, which stops its containers{if-daemon}", "something other than dist removed the container"},
			explain:  "The node did not fail: its container was stopped or removed from outside. A daemon stops its containers when it is stopped or restarted, for example by a package upgrade. `docker rm -f` removes a running container, and so may the cleanup step of another CI job on the same machine.",
			evidence: "the container's state according to the daemon, the last lines of the node's log",
			remedies: always(
				"do not stop or restart the daemon while tests run; to see why it stopped: journalctl -u docker -n 20{if-daemon}",
				"do not remove containers while tests run; to see when it happened: docker events --since 10m --until 0s --filter event=destroy{if-removed}",
				"run the tests again",
			),
			retry: time.Second,
		}, {
			code:     NodeOutOfMemory,
			title:    "a node was killed by the OOM killer",
			problem:  "{node} was killed ({exit})",
			causes:   []string{"its container exceeded its memory limit, and the kernel's OOM killer killed it{if-over-limit}", "its container exceeded its memory limit, or the machine ran out of memory, and the kernel's OOM killer killed it{if-oom}", "memory ran out, and the kernel's OOM killer killed the node ({oomkills-new} killed since the node started)"},
			explain:  "The machine or the test's cgroup (container, CI job) ran out of memory, or the node's container exceeded the `memory` limit in its program's configuration. The kernel's OOM killer killed the node. Fewer nodes, or nodes that need less memory, may fit.",
			evidence: "SIGKILL, and that the kernel has killed processes for lack of memory since the node started; for a node in a container, what Docker or Podman reports",
			remedies: []remedy{
				{"", "raise `memory` in [program.{name}] of distributed.toml, or configure the program to use less{if-oom}"},
				{"", "if the program has no `memory`, give the daemon's machine more memory; this shows what it has: docker info{if-oom}"},
				{"linux", "give the container or CI job more memory than the {cgroup-memory-max} of its control group{if-not-oom}"},
				{"", "ask for fewer nodes, or run fewer tests at once: go test -p 1 -parallel 1 ./..."},
				{"", "run without the race detector (with it, each node takes five to ten times the memory), or set GOMEMLIMIT{if-not-oom}"},
				{"linux", "raise the memory limit of the container or CI job; this shows the limit: cat /sys/fs/cgroup/memory.max{if-not-oom}"},
			},
			retry:  time.Second,
			reduce: true,
		}, {
			code:     NodePanic,
			title:    "a node panicked",
			problem:  "{node} panicked ({exit})",
			causes:   []string{"{err}{if-cleanup}", "{panic}", "a goroutine of the node panicked"},
			explain:  "A goroutine on the node panicked, or the Go runtime hit a fatal error (deadlock, concurrent map writes, stack overflow). Either terminates the whole process. The same diagnosis is used when a function passed to Local.Cleanup panics; the other cleanups still run. (If a function that the test runs with Call panics in its own goroutine, Call returns the panic as an error instead.)",
			evidence: "the panic message and the first goroutine's stack, in the node's log",
			remedies: always("read the first goroutine in the evidence: its topmost frame outside the runtime is where the panic happened", "read the node's full log and the events leading up to the panic: both are in the directory named on the test's last line (dist: artifacts: …), and go tool distkit report shows them"),
		}, {
			code:     NodeHandlerPanic,
			title:    "an HTTP handler panicked",
			problem:  "an HTTP handler of {node} panicked",
			causes:   []string{"{err}", "the handler hit a runtime error"},
			explain:  "net/http recovered a runtime error of a handler, such as a nil dereference, and logged it. The node kept running. Such a panic fails the test, even if the client's retry succeeded. Deliberate panics and http.ErrAbortHandler do not.",
			evidence: "the panic and its stack, in the node's log",
			remedies: always("read the first function in the evidence: it may use the result of a call without checking the error"),
		}, {
			code:     NodeRace,
			title:    "the race detector stopped a node",
			problem:  "{node} has a data race ({exit})",
			causes:   []string{"{race}", "the race detector reported a data race on the node"},
			explain:  "The tests run with -race, and so do their nodes. A node with a data race exits with status 66, and the test that used it fails, just as it would for a race in the test process.",
			evidence: "exit status 66, and the detector's report in the node's log",
			remedies: always("read the report in the evidence: it shows both accesses, and where their goroutines were started", "stop at the first race, with its stacks intact: GORACE=halt_on_error=1 go test -race ./..."),
		}, {
			code:     NodeAssertion,
			title:    "a node broke an assertion",
			problem:  "{node} broke an assertion",
			causes:   []string{"{err}", "an Antithesis assertion failed on the node"},
			explain:  "Code on the node, or in one of its child processes, makes assertions with an Antithesis SDK. The condition of an Always or AlwaysOrUnreachable assertion was false, or an Unreachable assertion was reached. That fails the test that was using the node or, if none was, the next test that uses it.",
			evidence: "the assertion's message, location and details",
			remedies: always("read the code at that location: either the system has a bug, or the assertion is too strict"),
		}, {
			code:    NodeHung,
			title:   "a node is not responding",
			problem: "{node} did not respond within {limit}",
			causes: []string{
				"{node} is stopped: by Node.Pause, SIGSTOP or a debugger{if-stopped}",
				"{node} is stuck: {doing}",
				"{node} is running but not responding: it is paused, other work is keeping its only CPU busy, or the machine is overloaded",
			},
			explain:  "The node's process exists and is still connected to the test process, but it does not respond in time. At the end of a lease, the usual reason is a cleanup or a call that keeps running after its context is canceled. During a call, the usual reason is that the test paused the node (Node.Pause). A cgo call, or a debugger that has stopped the process, can also cause it.",
			evidence: "how long dist waited, where the node's goroutines are blocked, the last lines of its log; on Linux also the state of its process, and the load of the machine",
			remedies: []remedy{
				{"", "make this code return: a function on a node must return when its ctx is done, and a cleanup must not wait indefinitely: {doing}"},
				{"", "if the test paused the node, resume it before calling it: Node.Resume{if-silent}"},
				{"unix", "dump all the node's goroutine stacks to its log: kill -QUIT {pid}{if-silent}"},
			},
			retry: time.Second,
		}, {
			code:     NodeServe,
			title:    "a served function returned an error",
			problem:  "{node} stopped serving",
			causes:   []string{"{served}", "its function returned an error"},
			explain:  "The function passed to Serve is the node's main function. If it returns an error before its context ends, the node prints that error and exits with status 1.",
			evidence: "the error returned by the function passed to Serve, the last lines of the node's log",
			remedies: always("if the test expects this error, call Serve or Restart on Node.Try, so that they return it; if it comes after startup, expect the exit with Node.Wait"),
		}, {
			code:     NodeNotListening,
			title:    "a served function does not listen",
			problem:  "{name} did not bind all ports of {node} within {limit}",
			causes:   []string{"{err}", "nothing listens on one of the node's ports"},
			explain:  "Serve, and each later restart, wait until the node has bound every port that the test declares for it, over TCP or UDP. The server may be listening on a different address, the directive may list a port that this node does not use, or the function passed to Serve may be blocked before it listens.",
			evidence: "which code the function passed to Serve is executing, the last lines of the node's log",
			remedies: always(
				"listen with dist.Self(ctx).Listen(PORT), or give the server dist.Self(ctx).ListenAddr(PORT) to bind",
				"if only some nodes use a port, declare it for their group alone: group=NAME ports=PORT",
				"if the server needs longer, raise start_timeout in [cluster] of distributed.toml",
			),
		}, {
			code:     NodeExitUnnoticed,
			title:    "a node exited, and the test had not asked for that",
			problem:  "{node} had exited ({exit}) before the test ended",
			causes:   []string{"it panicked: {panic}", "its served function returned an error: {served}", "it crashed: {crash}", "it exited on its own; its last message: {lastlog}", "it exited on its own"},
			explain:  "A node exited on its own during the test, and the test did not wait for that. It makes no difference whether a call returned the exit as an error: a test that expects an error would otherwise pass whatever the node died of. If the test called Node.Restart, the node is running again, but the earlier exit is still reported.",
			evidence: "exit status or signal, the last lines of the node's log, whether the node was restarted",
			remedies: always(
				"if the node is supposed to exit, stop it from the test (Node.Stop, Node.Kill), or wait for it to exit (Node.Wait)",
				"otherwise find out why it exited: its log is in the evidence; call Cluster.WaitHealthy at the end of the test to catch this earlier",
			),
		},

		// ADDR

		{
			code:    AddrInUse,
			title:   "the address is in use",
			problem: "{address} is in use",
			causes: []string{
				"it listens on port {port} of every address, but another node uses the same port at another address{if-everywhere}",
				"this same process (pid {pid}) listens on {holding} and has not closed it{if-self}",
				"pid {pid} ({command}) holds {holding}; it is left over from a run of distributed tests that was killed{if-leftover}",
				"pid {pid} ({command}) holds {holding}; a run of distributed tests started it, but nothing is known about that run any more{if-lost}",
				"pid {pid} ({command}) holds {holding}; it was started by a run of distributed tests that is still in progress{if-running}",
				"pid {pid} ({command}) holds {holding}",
				"a process of another user (uid {holder-uid}) holds {holding}",
				"the file of a Unix socket already exists, as it does after its server was killed; it logged: {unconfirmed}{if-unix-socket}",
				"it could not bind an address, but no other process is known to hold it; it logged: {unconfirmed}",
				"another process holds {address}; dist could not find out which",
				"another process holds the address",
			},
			explain:  "Another socket is bound to the address that a node wants to listen on. A listener on the wildcard address (0.0.0.0 or ::) takes its port on every loopback address too. Nodes never collide if they listen on the addresses that dist assigns. So either the other socket belongs to a program outside the cluster, or the port is hard-coded, or a node's program ignores its assigned host and listens on all addresses. The last case fails because the nodes of a cluster use the same port on different addresses. If no other process holds the address, the node conflicts with itself: it binds a port twice, lacks SO_REUSEADDR, or has left a Unix socket behind.",
			evidence: "the process that holds the address that the node wants: PID, command, start time, and the run of distributed tests that started it (Linux, from /proc)",
			remedies: []remedy{
				{"", "make the server remove a stale socket file before it listens{if-unix-socket}"},
				{"", "make the program listen on its own address only: in its `args`, {{.Listen \"PORT\"}} is host and port, and {{host (.Listen \"PORT\")}} is the host{if-everywhere}"},
				{"", "if the program accepts a port but no host, give each node another port: addresses = \"ports\" in [network] of distributed.toml, or DIST_NETWORK_ADDRESSES=ports{if-everywhere}"},
				{"linux", "kill the processes left behind by killed runs: go tool distkit clean (it kills no others; the next test run does the same){if-leftover}"},
				{"linux", "wait until that run finishes, or let dist give each run its own addresses: name a port in the directive (ports=NAME){if-running}"},
				{"", "close that listener, or open it in the test, or in the function that the node runs: if an init function or a package variable opens it, every node opens it again{if-self}"},
				{"unix", "if that process is not needed: kill {pid}{if-other}"},
				{"linux", "find the holder (as root, other users' too): ss -ltunp 'sport = :{port}'{if-not-everywhere}"},
				{"darwin", "find the holder: lsof -nP -i :{port}{if-not-everywhere}"},
				{"", "let dist choose the port: name one in the directive (ports=NAME), and listen on Local.ListenAddr(NAME) instead of a hard-coded port{if-not-program}{if-not-unix-socket}"},
				{"", "let dist choose the port: write {{.Listen \"PORT\"}} instead of a hard-coded port in the program's `args`, and PORT in its `ports`{if-program}{if-not-everywhere}{if-not-unix-socket}"},
				{"", "make dist use other ports: range in [network] of distributed.toml{if-not-everywhere}{if-not-unix-socket}"},
			},
			retry: 100 * time.Millisecond,
		}, {
			code:     AddrExhausted,
			title:    "no free address is left",
			problem:  "no free address is left",
			causes:   []string{"every address in {source} is taken", "every address that dist may use is taken"},
			explain:  "Other test runs or other programs have taken every address or port that the configuration allows for nodes.",
			evidence: "the range in which dist looked for a free address, and who is using the addresses in it",
			remedies: []remedy{
				{"", "widen `range` in [network] of distributed.toml, or leave it empty"},
				{"", "run fewer tests at once: go test -p 1 -parallel 1 ./..."},
				{"linux", "see which ports are taken: ss -ltn"},
				{"darwin", "see which ports are taken: netstat -an -p tcp"},
			},
			retry:  time.Second,
			reduce: true,
		}, {
			code:     AddrUnavailable,
			title:    "this machine does not have the address",
			problem:  "{address} is not an address of this machine",
			causes:   []string{"the loopback interface is down, or has lost its addresses{if-unreachable}", "{address} is not assigned to any interface", "{err}"},
			explain:  "On Linux every address in 127.0.0.0/8 works, so each node gets its own loopback address. On other systems only 127.0.0.1 works, unless aliases have been added.",
			evidence: "the system's error, the loopback interfaces, and the addresses of localhost and of this host's name",
			remedies: []remedy{
				{"linux", "as root, bring the loopback interface up: ip link set lo up{if-unreachable}"},
				{"", "use different ports on 127.0.0.1 instead: addresses = \"ports\" in [network] of distributed.toml, or DIST_NETWORK_ADDRESSES=ports"},
				{"linux", "check that the loopback interface is up and has 127.0.0.1/8: ip address show lo"},
				{"darwin", "or add the address, as root: ifconfig lo0 alias {host} up"},
			},
		}, {
			code:     AddrPermission,
			title:    "this user is not allowed to use the address",
			problem:  "not allowed to listen on {address}",
			causes:   []string{"only an administrator may use port {port}{if-lowport}", "{err}"},
			explain:  "On most systems, ports below 1024 need privileges. A security policy can forbid any port.",
			evidence: "the system's error, the port",
			remedies: []remedy{
				{"", "give the program a port that every user may use: {{.Listen \"PORT\"}} in its `args`, and PORT in its `ports`{if-program}"},
				{"", "name a port in the directive (ports=NAME) and listen on Local.ListenAddr(NAME) instead of a hard-coded port"},
				{"linux", "or allow low ports, as root: sysctl net.ipv4.ip_unprivileged_port_start={port}{if-lowport}"},
			},
		}, {
			code:     AddrResolve,
			title:    "a host name does not resolve",
			problem:  "{hostname} has no address",
			causes:   []string{"{hostname} is in neither /etc/hosts nor the DNS: {resolve}{if-hosts}", "{resolve}", "{err}"},
			explain:  "A node looked up a host name that does not resolve. dist itself uses only IP addresses, so the name comes from a program's `args` or configuration, or from the tests. In minimal container images, /etc/hosts often lacks localhost.",
			evidence: "the lookup error in the node's log, the line that /etc/hosts lacks",
			remedies: []remedy{
				{"unix", "add it to /etc/hosts: 127.0.0.1 localhost{if-localhost}"},
				{"", "use a numeric address instead of the name: {{.Listen \"PORT\"}} and {{.Addr \"PORT\"}} in `args`, Local.ListenAddr(PORT) in tests"},
				{"linux", "see what it resolves to: getent hosts {hostname}"},
				{"darwin", "see what it resolves to: dscacheutil -q host -a name {hostname}"},
			},
			retry: time.Second,
		},

		// LIMIT

		{
			code:    LimitFiles,
			title:   "this process has too many open files",
			problem: "too many open files",
			causes: []string{
				"it exited after reaching its limit of open files; it logged: {files-node}",
				"this process is using {files-used} of its {files-max} file descriptors",
				"this process has reached its limit of open files",
			},
			explain:  "Every node uses a few file descriptors in the test process, as does every connection that the test opens. The process has reached its limit (RLIMIT_NOFILE). Go has already raised the soft limit to the hard limit, so either the hard limit is low or some code is leaking descriptors. Each node has the same limit; if one reaches it during startup, its log says so.",
			evidence: "for a node, the error in its log; for the test process, RLIMIT_NOFILE and the number and kinds of open descriptors",
			remedies: []remedy{
				{"unix", "raise the limit, which is very low: ulimit -n 1024; if the hard limit is lower than that (ulimit -Hn), set it in /etc/security/limits.conf, or with --ulimit nofile= for a container{if-files-low}"},
				{"", "look for connections, response bodies and files that the tests do not close; the evidence says which kind is the most frequent"},
				{"linux", "raise the hard limit, which ulimit -Hn shows: in /etc/security/limits.conf, with LimitNOFILE= for a service, or with --ulimit nofile= for a container"},
				{"darwin", "raise the limit: ulimit -n {files-more}, and launchctl limit maxfiles"},
			},
			retry:  500 * time.Millisecond,
			reduce: true,
		}, {
			code:     LimitFilesSystem,
			title:    "the whole system has too many open files",
			problem:  "too many open files in the system",
			causes:   []string{unconfirmed, "the system has {sysfiles-used} of {sysfiles-max} files open", "the system has reached its limit of open files"},
			explain:  "The whole system, not only this process, has reached its limit of open files. This is rare, and other programs are usually the reason.",
			evidence: "the system's number of open files and its limit (Linux: /proc/sys/fs/file-nr)",
			remedies: []remedy{
				{"linux", "raise the limit, as root: sysctl fs.file-max={sysfiles-more}; find the processes with the most open files: lsof -n | awk '{print $2}' | sort | uniq -c | sort -n | tail"},
				{"darwin", "raise the limit, as root: sysctl kern.maxfiles=100000"},
				{"", "quit programs that hold many open files, then run the tests again"},
			},
			retry:  time.Second,
			reduce: true,
		}, {
			code:     LimitProcesses,
			title:    "this user has reached the process limit",
			problem:  "no more processes can be started",
			causes:   []string{unconfirmed, "this user is running {procs-used} of the {procs-max} processes and threads allowed", "this user, or the system, has reached its process limit", "{err}"},
			explain:  "The system refused to start a process, because the user or the whole system has reached its limit. The user's limit is RLIMIT_NPROC, which counts threads, too. A Go process has a handful of threads, and more on machines with many cores.",
			evidence: "RLIMIT_NPROC, the user's threads, the system's limits",
			remedies: []remedy{
				{"linux", "raise the limit: ulimit -u {procs-more}; if the hard limit is lower than that (ulimit -Hu), set it in /etc/security/limits.conf, or with LimitNPROC= for a service"},
				{"unix", "list this user's processes, and kill those that are left over: ps -u $(id -u) -o pid,etime,args"},
				{"darwin", "raise the limit: ulimit -u 2000; sysctl kern.maxprocperuid shows the highest possible limit"},
				{"", "run fewer tests at once: go test -p 1 -parallel 1 ./..."},
			},
			retry:  500 * time.Millisecond,
			reduce: true,
		}, {
			code:     LimitPIDs,
			title:    "the container has reached its process limit",
			problem:  "the control group has reached its process limit",
			causes:   []string{"the control group is running {pids-used} of the {pids-max} processes and threads allowed"},
			explain:  "The cgroup that the test runs in (a container, a systemd unit, a CI job) has reached its limit on processes and threads (pids.max).",
			evidence: "pids.max and pids.current of the control group and those above it",
			remedies: []remedy{
				{"", "raise the limit: docker run --pids-limit=-1, podPidsLimit of the kubelet, or TasksMax= of the systemd unit"},
				{"", "run fewer tests at once: go test -p 1 -parallel 1 ./..."},
				{"", "list the processes of the container; if there are zombies, nothing reaps them: use docker run --init"},
			},
			retry:  500 * time.Millisecond,
			reduce: true,
		}, {
			code:    LimitMemory,
			title:   "there is not enough memory",
			problem: "not enough memory",
			causes: []string{
				"no shortage of memory was found: the process has reached its address space limit (ulimit -v), or has asked for too much; it logged: {unconfirmed}",
				"the control group has used {cgroup-memory-used} of {cgroup-memory-max}{if-cgroup-memory-full}",
				"the machine has used {memory-used} of {memory-max}{if-memory-full}",
				"neither the machine nor a control group is short of memory: the process has reached its address space limit (ulimit -v){if-address-space}",
				"the system is out of memory",
			},
			explain:  "The system refused memory for a new process. Either the memory of the machine or of the control group is used up, or a limit on address space (ulimit -v) or on overcommitment is reached.",
			evidence: "the memory of the machine and of the control group, and how much of it is used",
			remedies: []remedy{
				{"unix", "remove the limit on address space in the shell or script that starts the tests: ulimit -v unlimited{if-address-space}"},
				{"", "ask for fewer nodes, or run fewer tests at once: go test -p 1 -parallel 1 ./..."},
				{"", "run without the race detector: with it, each node takes five to ten times the memory"},
				{"linux", "raise the memory limit of the container or CI job; see ulimit -v and sysctl vm.overcommit_memory"},
			},
			retry:  time.Second,
			reduce: true,
		}, {
			code:     LimitMachine,
			title:    "other tests are using this machine's node quota",
			problem:  "other tests were using this machine's entire node quota",
			causes:   []string{"after {elapsed} there was still no capacity for {asked} nodes: {allowed} may run at once, according to {source}", "capacity did not become available in time"},
			explain:  "All test binaries running at the same time share one node quota, so that together they do not overload the machine. Each cluster reserves all its nodes at once, first come, first served. A busy machine therefore only delays a test, unless the test's own timeout expires.",
			evidence: "how long the test waited, how many nodes may run at once, what sets that limit, and which processes are using this quota",
			remedies: always("this test waits at most {limit}: allow more time with timeout= in its directive, or dist.Timeout", "allow the tests more time: go test -timeout 30m ./...{if-not-limited}", "run fewer packages at once: go test -p 1 ./...", "if the machine can run more nodes, raise the limit: max_nodes_on_machine in [resources] of distributed.toml, or DIST_RESOURCES_MAX_NODES_ON_MACHINE=N", "if the process that holds the nodes is hung, kill it: its PID is in the evidence"),
			retry:    time.Second,
		},

		// DIR

		{
			code:     DirPermission,
			title:    "a directory is not writable",
			problem:  "{path} is not writable",
			causes:   []string{"{dir} belongs to {owner} and has mode {mode}; the test runs as {user}", "{err}"},
			explain:  "Nodes need directories for their data and logs, under the user's cache directory or the one set in [artifacts]. This user cannot write to one of them.",
			evidence: "mode and owner of the directory (or the nearest above it), and the user that the test runs as",
			remedies: []remedy{
				{"", "use a temporary directory that you own: TMPDIR=DIR go test ./..."},
				{"unix", "if the directory should belong to this user (an earlier run as root may have created it): sudo chown -R $(id -u) {dir}{if-home}"},
				{"unix", "check that HOME, XDG_CACHE_HOME and TMPDIR name directories of this user"},
				{"windows", "check that LOCALAPPDATA and TEMP name directories of this user"},
			},
		}, {
			code:    DirFull,
			title:   "a file system is full",
			problem: "no space left for {path}",
			causes: []string{
				unconfirmed,
				"the file system of {dir} has no inode left, because it has too many small files{if-noinodes}",
				"the file system of {dir} has {free} of {size} left",
				"the file system has no space left, or this user's quota is used up",
			},
			explain:  "The file system on which nodes keep data and logs has no space or no inode left, or the user's quota is used up.",
			evidence: "free space and inodes of the file system",
			remedies: []remedy{
				{"", "use another file system: TMPDIR=DIR go test ./..."},
				{"", "free some space: go clean -cache -testcache"},
				{"unix", "see whether space, inodes or the quota are used up: df -h {dir}; df -i {dir}; quota"},
			},
		}, {
			code:     DirReadOnly,
			title:    "a file system is read-only",
			problem:  "{path} is on a read-only file system",
			causes:   []string{"{mount} is mounted read-only", "the file system of {path} is mounted read-only", "the file system is mounted read-only"},
			explain:  "The directory for data and logs is on a read-only file system. That is common in containers with a read-only root, or after a disk error.",
			evidence: "the mount flags of the file system",
			remedies: []remedy{
				{"", "name a writable temporary directory: TMPDIR=DIR go test ./..."},
				{"unix", "give the container a writable cache: docker run --tmpfs /root/.cache, or set XDG_CACHE_HOME"},
				{"linux", "if the file system should be writable, check whether the kernel made it read-only after an error: dmesg | tail"},
			},
		}, {
			code:    DirMissing,
			title:   "a directory does not exist",
			problem: "{path} was not found",
			causes: []string{
				"{dir} is a file, not a directory{if-notdir}",
				"{path} does not exist; the nearest existing directory above it is {dir}{if-above}",
				"{err}",
			},
			explain:  "A directory does not exist, or a component of its path is a file. The usual causes are a cleanup job for temporary files, a HOME that does not exist (as in some CI jobs), or a test that removed its own working directory.",
			evidence: "which part of the path exists, and whether it is a file or a directory",
			remedies: []remedy{
				{"", "move that file away, or name another directory{if-notdir}"},
				{"unix", "create it: mkdir -p {path}{if-not-notdir}"},
				{"unix", "check that HOME, XDG_CACHE_HOME and TMPDIR name existing directories"},
				{"windows", "check that LOCALAPPDATA and TEMP name existing directories"},
				{"", "or name another directory: TMPDIR=DIR go test ./..."},
			},
		},

		// CONFIG

		{
			code:     ConfigInvalid,
			title:    "the configuration is not valid",
			problem:  "the configuration is not valid",
			causes:   []string{"{err}", "{pos}: not valid", "a key or value of the configuration is not valid"},
			explain:  "dist accepts only known keys and values of the right type; otherwise a misspelled setting in distributed.toml would silently do nothing. The same goes for environment variables that begin with DIST_.",
			evidence: "file, line and column, and the closest valid key",
			remedies: always("correct the key or value that the message names", "if the value comes from the environment, unset it: env | grep ^DIST_"),
		}, {
			code:     ConfigMissing,
			title:    "the configuration file is gone",
			problem:  "{path} was not found",
			causes:   []string{"the bootstrap was generated with {path}, which cannot be found from here", "the bootstrap was generated with a distributed.toml that cannot be found from here"},
			explain:  "A distributed.toml existed when distgen generated the bootstrap, but none can be found now: the test binary was moved (`go test -c`), or the file was deleted. dist does not fall back to the defaults, because the tests could then get different clusters from the ones they were written for.",
			evidence: "the file that was looked for",
			remedies: always("name the file: DIST_CONFIG=/path/to/distributed.toml", "if the project has no distributed.toml any more, regenerate the bootstrap: go generate ./..."),
		}, {
			code:     ConfigProgram,
			title:    "the configuration has no such program",
			problem:  "there is no program {name} in the configuration",
			causes:   []string{"neither [program.{name}] nor [attach.{name}] is in {path}", "neither [program.{name}] nor [attach.{name}] is in distributed.toml", "the program is not in distributed.toml"},
			explain:  "The test asks for nodes that run a program, and distributed.toml does not describe one by that name.",
			evidence: "the name that the test asks for, the names that exist",
			remedies: always("add [program.{name}] to distributed.toml, with `package` or `command`, `ports` and `ready`", "check the spelling of the name after program="),
		}, {
			code:     ConfigPort,
			title:    "the program has no such port",
			problem:  "the test asks for a port that its program does not have",
			causes:   []string{"{err}", "the test's ports= and the program's ports disagree"},
			explain:  "A program's section in distributed.toml lists its ports. A test's `ports=` option may be omitted, but may name only ports from that list.",
			evidence: "the port that the test asks for, the ports that exist",
			remedies: always("add the port to ports in [program.{name}], and to its arguments", "remove the port from the test's ports=, or correct its name"),
		},

		// BOOTSTRAP

		{
			code:     BootstrapMissing,
			title:    "the bootstrap has not been generated",
			problem:  "the test binary has no bootstrap",
			causes:   []string{"go test was given {path} instead of its package, which leaves out dist_gen_test.go{if-file}", "there is no dist_gen_test.go in {path}", "there is no dist_gen_test.go beside the test"},
			explain:  "A package whose tests need clusters has a generated file, dist_gen_test.go. This file lets the test binary become a node. Without it, each node would run the tests again.",
			evidence: "the test binary lacks the list of tests that the bootstrap registers, or has only the extra list generated for a build tag",
			remedies: always(
				"pass the package instead, and select the test with -run: go test -run {name} .{if-file}",
				"generate the bootstrap, with the build tags of the tests: go tool distgen -tags={tags} .{if-not-file}",
				"generate the bootstrap: go generate ./... (with //go:generate go tool distgen in the package), or go tool distgen .{if-not-file}{if-not-tagged}",
				"or run the tests with go tool distkit test, which generates a missing bootstrap for the run{if-not-file}",
			),
		}, {
			code:     BootstrapStale,
			title:    "the bootstrap is out of date",
			problem:  "the bootstrap does not know what {name} needs",
			causes:   []string{"{err}", "dist_gen_test.go was generated before {name} needed a cluster", "dist_gen_test.go was generated from a different version of the tests"},
			explain:  "The test asks for a cluster, but the generated bootstrap does not list this test, or lists a different requirement (the cluster that the test needs). The test, its directive or a helper function changed after dist_gen_test.go was generated. dist checks sizes and limits against the bootstrap before any test runs, so the bootstrap has to be current.",
			evidence: "the test's name, the cluster that it asks for, and the cluster that the bootstrap lists for it",
			remedies: always("regenerate the bootstrap, with the build tags of the tests: go tool distgen -tags={tags} .", "regenerate the bootstrap: go generate ./..., or go tool distgen .{if-not-tagged}", "run distvet to find this before the tests run: go run github.com/distkit/dist/cmd/distvet ./...", "if a suite's method, a Ginkgo spec or a function value calls Require, distgen cannot see it: write //dist:nodes=N above the TestXxx function that runs them, such as the one that calls suite.Run or RunSpecs"),
		}, {
			code:     BootstrapTestMain,
			title:    "the package's own TestMain does not call dist.Main",
			problem:  "this package's TestMain does not call dist.Main",
			causes:   []string{"{node} ran the tests instead of becoming a node ({exit}){if-ran}", "TestMain must hand over to dist.Main, or the test binary cannot become a node"},
			explain:  "The package has its own TestMain, so distgen generates everything except TestMain. The first statement of your TestMain must be os.Exit(dist.Main(m)): that call is where a process finds out that it is a node.",
			evidence: "the package's own TestMain; a node that printed PASS or FAIL",
			remedies: mainRemedies,
		},

		// SIZE

		{
			code:     SizeMaxNodes,
			title:    "the test needs more nodes than the configuration allows",
			problem:  "{asked} nodes exceed the limit of {allowed}",
			causes:   []string{"{source} allows {allowed}, the test asks for {asked}", "{source} allows fewer nodes than the test asks for", "max_nodes allows fewer nodes than the test asks for"},
			explain:  "A test gets exactly as many nodes as it asks for. It gets fewer only if `min=N` in its directive allows that. dist never reduces the number silently.",
			evidence: "the nodes asked for, the nodes allowed, and the setting that limits them",
			remedies: always("set DIST_CLUSTER_MAX_NODES={asked}, or unset this variable: it overrides distributed.toml{if-variable}", "raise max_nodes in [cluster] of distributed.toml, or for one run: DIST_CLUSTER_MAX_NODES={asked}{if-not-variable}", "if the test is still useful with fewer nodes, allow that: min=N in its directive{if-not-least}"),
			reduce:   true,
		}, {
			code:     SizeCI,
			title:    "the test needs more nodes than are allowed in CI",
			problem:  "{asked} nodes exceed the CI limit of {allowed}",
			causes:   []string{"{source} allows {allowed}, the test asks for {asked}", "{source} allows fewer nodes than the test asks for", "max_nodes in [ci] allows fewer nodes than the test asks for"},
			explain:  "dist detected that the tests are running in CI. There, [ci] in distributed.toml limits the size of clusters, because CI machines are small.",
			evidence: "the nodes asked for, the nodes allowed, the CI service that was detected",
			remedies: always("set DIST_CI_MAX_NODES={asked}, or unset this variable: it overrides distributed.toml{if-variable}", "raise max_nodes in [ci] of distributed.toml, or for one run: DIST_CI_MAX_NODES={asked}{if-not-variable}", "if the test is still useful with fewer nodes, allow that: min=N in its directive{if-not-least}"),
			reduce:   true,
		}, {
			code:     SizeMachine,
			title:    "the test needs more nodes than this machine can run",
			problem:  "{asked} nodes exceed this machine's capacity of {allowed}",
			causes:   []string{"{source} allows {allowed} nodes here, the test asks for {asked}", "this machine can run {allowed} nodes, the test asks for {asked}", "this machine cannot run as many nodes as the test asks for"},
			explain:  "This machine's capacity depends on its cores, its memory (including the cgroup's limit), and the limits on processes and open files. Waiting for other tests would not help: the machine could not run that many nodes even if it were idle.",
			evidence: "the nodes asked for, the nodes possible, the resource that limits them",
			remedies: always("raise max_nodes_on_machine in [resources] of distributed.toml, or for one run: DIST_RESOURCES_MAX_NODES_ON_MACHINE={asked}{if-configured}", "raise the limit of open files: ulimit -n {files-needed} (ulimit -Hn shows the highest value allowed){if-files-bound}", "raise the limit of processes: ulimit -u {procs-needed} (ulimit -Hu shows the highest value allowed){if-procs-bound}", "run the test on a larger machine, or give the container more memory and processes", "if the estimate is too low, set the number yourself: max_nodes_on_machine in [resources] of distributed.toml, or DIST_RESOURCES_MAX_NODES_ON_MACHINE=N", "if the test is still useful with fewer nodes, allow that: min=N in its directive{if-not-least}"),
			reduce:   true,
		},

		// MODE

		{
			code:     ModeOff,
			title:    "distributed tests are disabled",
			problem:  "distributed tests are disabled",
			causes:   []string{"mode is \"off\", set by {source}", "mode in [cluster] of the configuration is \"off\""},
			explain:  "The configuration says that tests that need a cluster are skipped. All other tests run.",
			evidence: "the `mode` setting for tests that need a cluster, where it was set",
			remedies: always("to run them: DIST_CLUSTER_MODE=auto go test ./..., or mode = \"auto\" in [cluster] of distributed.toml"),
			skip:     true,
		}, {
			code:     ModeManual,
			title:    "no cluster is up, and dist may not start one",
			problem:  "no cluster for this test is up, and dist may not start one",
			causes:   []string{"mode is \"manual\", set by {source}: only clusters that are already up are used", "mode is \"manual\": only clusters that are already up are used"},
			explain:  "In manual mode, tests use only clusters that were started before the tests. No such cluster fits this test.",
			evidence: "the `mode` setting for tests that need a cluster, where it was set, the clusters that are up",
			remedies: always("allow tests to start clusters: DIST_CLUSTER_MODE=auto", "if the test needs a cluster of a program, start one: go tool distkit up PROGRAM -nodes N"),
		}, {
			code:     ModeShort,
			title:    "-short skips distributed tests here",
			problem:  "-short is set, and the configuration skips distributed tests in short mode",
			causes:   []string{"short is \"skip\", set by {source}, and the tests run with -short", "short = \"skip\" in [cluster], and the tests run with -short"},
			explain:  "The configuration says that -short skips tests that need a cluster.",
			evidence: "the -short flag, the `short` setting for tests that need a cluster, and where it was set",
			remedies: always("to run them: omit -short, or set DIST_CLUSTER_SHORT=run"),
			skip:     true,
		},

		// CLUSTER

		{
			code:     ClusterBusy,
			title:    "the cluster is in use by other tests",
			problem:  "other tests held the cluster the whole time",
			causes:   []string{"the test waited {elapsed} for its turn", "the test's turn did not come in time"},
			explain:  "Only one test at a time can lease a program's cluster, unless all the tests have `shared` in their directives. Tests queue for a cluster, first come, first served, in two cases: `distkit up` started it, or they run under `distkit test` and the program has `reset = \"none\"`.",
			evidence: "who holds the cluster, since when, and who else is waiting",
			remedies: always("if the tests tolerate each other's data, let them use the cluster concurrently: add shared to their directives", "this test waits at most {limit}: allow more time with timeout= in its directive, or dist.Timeout", "allow the tests more time: go test -timeout 30m ./...{if-not-limited}", "see who holds the cluster: go tool distkit ps"),
			retry:    time.Second,
		}, {
			code:     ClusterTeardown,
			title:    "a cluster's teardown hangs",
			problem:  "the teardown hangs",
			causes:   []string{"it had not finished after {limit} and was abandoned", "it did not finish in time and was abandoned"},
			explain:  "Stopping nodes and removing their files, networks and containers has a timeout: `stop_timeout`, plus the longest `stop.grace` of the cluster's programs, plus one minute. After that, dist stops waiting and fails the test, or the run. What is left is removed when the test process exits.",
			evidence: "where the teardown is blocked",
			remedies: always("if the nodes are containers or pods, check that the daemon or the cluster responds", "look for a process that cannot be killed, in state D of ps", "otherwise report the evidence as a bug in dist"),
		}, {
			code:     ClusterGone,
			title:    "the cluster was stopped, or its owner exited",
			problem:  "the cluster is gone",
			causes:   []string{"the process that owned it exited: {err}", "cluster {name} was stopped by its owner", "the process that owned it exited"},
			explain:  "The cluster belonged to a `distkit up` or `distkit test` process, which has exited: because of `distkit down`, its idle timeout, or a signal. Nodes exit with their owner.",
			evidence: "the cluster's owner, and how the test's connection to the owner ended",
			remedies: always("run the test again: it starts a cluster if none is up", "go tool distkit up starts a cluster that stays until go tool distkit down or its idle timeout"),
			retry:    100 * time.Millisecond,
		}, {
			code:     ClusterSize,
			title:    "the attached cluster is too small",
			problem:  "cluster {name} has too few nodes",
			causes:   []string{"the test needs {asked} nodes, the cluster has {allowed}", "the cluster has fewer nodes than the test needs"},
			explain:  "The test asks for more nodes than [attach.NAME] in distributed.toml lists. An attached cluster runs outside dist, so dist cannot add nodes to it.",
			evidence: "the cluster's section in distributed.toml",
			remedies: always("add the missing nodes to [attach.{name}] in distributed.toml", "if the test is still useful with fewer nodes, allow that: min=N in its directive"),
		}, {
			code:     ClusterUnfit,
			title:    "the running cluster does not match the test's requirement",
			problem:  "the cluster does not fit",
			causes:   []string{"the cluster is {err}", "the cluster has a different size, or a different configuration or build of its program"},
			explain:  "One particular running cluster was requested for the test, by its ID. That cluster has a different number of nodes from what the test asks for, runs a different program, or runs a different build of the program.",
			evidence: "how the running cluster differs from the one that the test asks for",
			remedies: always("stop the cluster, and start it again with the current configuration and build: go tool distkit down, go tool distkit up", "or let the test have a cluster of its own"),
		}, {
			code:     ClusterUnreachable,
			title:    "the attached cluster is not responding",
			problem:  "cluster {name} is not healthy",
			causes:   []string{"{err}", "one of its nodes is not responding"},
			explain:  "An attached cluster runs outside dist, at the addresses in [attach.NAME] of distributed.toml. Tests never start or repair it.",
			evidence: "the node, its address, and its response",
			remedies: always("check that the cluster is running and reachable from this machine", "correct the addresses in [attach.{name}] of distributed.toml"),
		}, {
			code:     ClusterVersion,
			title:    "the cluster's owner runs a different version",
			problem:  "this version of dist cannot talk to the process that owns the cluster",
			causes:   []string{"{err}", "the process that owns the cluster runs another version of dist"},
			explain:  "A test leases a cluster of `distkit up`, or of the running `distkit test`, over a socket. Both sides must use the same version of the protocol: the distkit command on one side, and the github.com/distkit/dist in the go.mod of the tests on the other.",
			evidence: "the versions used by the test and by the cluster's owner",
			remedies: always("use the same version on both sides: go install github.com/distkit/dist/cmd/distkit at the version that go.mod names, or update go.mod", "stop the clusters of the other version: with that version's distkit down, or by killing the owner's process"),
		},

		{
			code:     ClusterRefused,
			title:    "the process that owns the cluster refuses the connection",
			problem:  "the process that owns the cluster refused the connection",
			causes:   []string{"{err}", "the owner does not accept the secret in the registry"},
			explain:  "To lease a cluster of `distkit up`, or of the running `distkit test`, a test needs a secret. The cluster's owner writes this secret into the registry, dist's list of running clusters in the user's cache directory. The registry file has the wrong secret: it belongs to another owner, was changed, or was copied from another machine (by a cache that CI restores, for instance).",
			evidence: "the registry file (where a cluster's owner records the secret that tests need to connect), and how the owner answered",
			remedies: always(
				"stop the owner named in the evidence with go tool distkit down or kill, and start the cluster again: go tool distkit up",
				"check that the user's cache directory is neither copied between machines nor shared by users",
			),
			retry: 100 * time.Millisecond,
		},

		// PROGRAM

		{
			code:     ProgramBuild,
			title:    "the program does not build",
			problem:  "go build of {path} failed",
			causes:   []string{"{err}", "see the output of the go command in the evidence"},
			explain:  "dist builds a program's `package` with `go build`, in the directory of distributed.toml, using the tests' build flags (-race, -cover, -tags and so on). The evidence has the go command's output. If `package` names a version, the sources and dependencies are those of that version: your module's replace directives do not apply. The released module's own replace directives do apply, unless they point to a directory.",
			evidence: "the output of the compiler or of the go command, and, if `package` names a version, which sources were used",
			remedies: always(
				"build the program by hand, in the directory of distributed.toml: go build -o /dev/null {path}{if-go}{if-not-version}",
				"if {path} is not the program, correct `package` in distributed.toml{if-go}{if-not-version}",
				"build the module's version by hand, in an empty directory: go mod init try && go get {path} && go build -o /dev/null {package}; before go get, copy any replace directives that the evidence says were applied{if-released}",
				"build the revision by hand: git worktree add /tmp/try {version}, and go build there{if-revision}",
				"if a module is missing in go.mod, add it: go get -tool {path}{if-imported}",
				"if the program does not need to be built, name its executable: DIST_PROGRAM_NAME_COMMAND=/path/to/server, or command = [\"server\"] in its [program.NAME] section",
			),
		}, {
			code:     ProgramVersion,
			title:    "a program's version cannot be fetched",
			problem:  "{path} cannot be fetched",
			causes:   []string{"{err}", "see the output of the command in the evidence"},
			explain:  "The `package` of a program names a version, and dist could not get its sources. A module's version comes from the module cache, or else from GOPROXY. A tag, branch or commit comes from the git repository that distributed.toml is in. CI services often clone only the latest commit, without tags.",
			evidence: "the output of the go command or of git, and the available versions or tags",
			remedies: always(
				"fetch the missing history: git fetch --unshallow --tags; under GitHub Actions, give actions/checkout fetch-depth: 0{if-shallow}",
				"correct the name, or fetch it from the remote repository: git fetch --tags; remote branches are named origin/NAME{if-revision}{if-not-shallow}",
				"correct the version in [program.NAME] of distributed.toml{if-released}",
				"if this machine is offline, run the test once with network access: later runs work offline{if-released}",
				"if you have an executable of this version, name it: DIST_PROGRAM_NAME_COMMAND=/path/to/server",
			),
		}, {
			code:     ProgramFailpoints,
			title:    "a program cannot be built with failpoints",
			problem:  "{path} cannot be built with failpoints",
			causes:   []string{"{err}", "see the output of the command in the evidence"},
			explain:  "The program's section sets `failpoints = true`, so dist runs gofail (go.etcd.io/gofail) on copies of every file with `// gofail:` comments, in every package linked into the program, and builds from the rewritten copies. Either there is no such comment, gofail could not be run, or it could not parse a comment.",
			evidence: "the output of gofail or of the go command",
			remedies: always(
				"add a comment where the program should fail, on its own line inside a function: // gofail: var beforeSave struct{}",
				"if this machine is offline, run the test once with network access: later runs work offline",
				"if no test calls Node.Failpoint, remove failpoints = true from [program.NAME] of distributed.toml",
			),
		}, {
			code:     ProgramInstrument,
			title:    "a pattern of `instrument` selects nothing",
			problem:  "`instrument` has a pattern that selects nothing in {path}",
			causes:   []string{"{err}", "the pattern is misspelt, or names code that the program does not use"},
			explain:  "The `instrument` setting lists the packages in which a search looks for races. Each of its patterns must match a package that is linked into the program and has locks, atomics, channels or go statements. Otherwise a search would look for races in less code than you meant.",
			evidence: "the package pattern in `instrument` that matched nothing, and a similar one that would match",
			remedies: always("correct or remove the pattern in distributed.toml", "list the packages of the program: go list -deps {path}{if-not-version}"),
		}, {
			code:    ProgramNotReady,
			title:   "a program's node was not ready in time",
			problem: "{node} was not ready within {limit}",
			causes: []string{
				"it is running but not ready: {err}",
				"it is running but not ready; its last message: {lastlog}",
				"it is running but did not become ready",
			},
			explain:  "The program started and is still running, but its readiness probe (`ready` in [program.NAME]) did not succeed. There are three common reasons: the program listens on a different address from the one that dist probes (the evidence has both), the server is waiting for peers that cannot reach it, or startup takes longer than the timeout.",
			evidence: "the readiness probe, the program's last response to it, the addresses that the program listens on (Linux), its command line, the last lines of its log",
			remedies: always(
				"make the program listen on {address}, which dist probes: {{.Listen \"PORT\"}} in its `args` is the address to bind{if-elsewhere}",
				"if the program always listens on the same port, say which: ports = { NAME = NUMBER } in [program.{name}]{if-elsewhere}{if-container}",
				"correct `path` in `ready` of distributed.toml: the program answers, but has no such page{if-wrong-path}",
				"if the port requires a client certificate, add `cert` and `key` to `ready`; if it serves HTTP without TLS, probe it with `http`{if-tls}",
				"check its response and its log for what the program needs; if `ready` probes the wrong thing, change it: ready = { http = \"PORT\", path = \"/…\" }{if-answers}",
				"check the log for what the program is waiting on, or whether it reports readiness in different words{if-spoke}",
				"if the program is just slow, allow more time: timeout={longer} in the test's directive, or dist.Timeout{if-hurried}",
				"if the program is just slow, allow more time: ready = { …, timeout = \"{longer}\" } in its [program.NAME] section of distributed.toml{if-not-hurried}",
				"check the log for what the program is waiting on{if-not-spoke}",
				"compare the address that dist probed with those that the program listens on: {{.Listen \"PORT\"}} in its `args` is the address to bind{if-not-elsewhere}",
				"use a different readiness probe: http, https, tcp, log, exec or grpc",
			),
		}, {
			code:     ProgramProbe,
			title:    "the HTTPS probe cannot be built",
			problem:  "a readiness check over TLS needs a helper program, which cannot be built",
			causes:   []string{"{err}", "see the output of the go command in the evidence"},
			explain:  "To keep crypto/tls out of test binaries, dist speaks TLS for `ready.https` and `ready.grpc` with a small program that the go command builds once. The build needs no network and no modules.",
			evidence: "the go command's output from building dist's helper program for readiness probes over TLS",
			remedies: always("put the go command into PATH{if-not-go}", "use a different readiness probe: tcp, log or exec"),
		}, {
			code:     ProgramUnhealthy,
			title:    "a program's node has stopped responding",
			problem:  "{node} is not healthy",
			causes:   []string{"{err}", "its readiness probe no longer succeeds"},
			explain:  "The node's process is running, but its readiness probe (`ready` in [program.NAME]) no longer succeeds. The process may be paused, partitioned from its peers, or busy recovering.",
			evidence: "the readiness probe, the node's response to it, the last lines of the node's log",
			remedies: always("check the log for what the node is doing", "if the test paused the node, resume it: Node.Resume", "if the node needs time to recover, wait for it: Cluster.WaitHealthy"),
			retry:    time.Second,
		}, {
			code:     ProgramReset,
			title:    "the program's reset command failed",
			problem:  "the reset command of program {name} failed",
			causes:   []string{"{err}; its last message: {lastlog}", "{err}", "it ended with {exit}; its last message: {lastlog}", "it ended with {exit}", "it did not succeed"},
			explain:  "Each test that is not marked `shared` starts with fresh data. The program's `reset` command provides that: dist runs it once for each node, and it must exit with status 0. If `reset` instead sends text to a port, the response must match its `expect` pattern.",
			evidence: "the program's `reset` command, its exit status, the last lines of its output",
			remedies: always("run the command by hand against a cluster that is up: go tool distkit up", "or use no command, and let dist restart the nodes with empty directories: reset = \"restart\""),
		}, {
			code:     ProgramInit,
			title:    "the program's directory could not be prepared",
			problem:  "an init command of program {name} failed",
			causes:   []string{"{err}; its last message: {lastlog}", "{err}", "it ended with {exit}; its last message: {lastlog}", "it ended with {exit}", "it did not succeed"},
			explain:  "The program's `init` commands run once in each fresh node directory, before the program first starts. Each must exit with status 0. The directory is emptied before a retry.",
			evidence: "the program's `init` command, its exit status, the last lines of its output",
			remedies: always("run the command by hand in an empty directory", "if the command needs other nodes to be running, name their group: after = [\"GROUP\"] in [program.{name}]"),
		}, {
			code:     ProgramStop,
			title:    "the program did not stop when it was asked to",
			problem:  "{node} did not stop and was killed",
			causes:   []string{"program {name} did not exit within {limit} of its stop signal", "the program did not exit in time after its stop signal"},
			explain:  "dist stops a program with the signal set by `stop.signal` in [program.NAME]. If the program is still running after the `stop.grace` period, dist kills it. That fails a test that has called Node.Stop.",
			evidence: "the last lines of the program's log",
			remedies: always("check the log for what the program is waiting on", "allow more time: stop = { grace = \"{longer}\" } in [program.{name}]", "use a signal that the program handles: stop = { signal = \"SIGINT\" }"),
		},

		// ENGINE

		{
			code:     EnginePlatform,
			title:    "this is not supported on this platform",
			problem:  "{platform} cannot do this",
			causes:   []string{"{err}", "{name} does not work on {platform}", "{platform} lacks a required feature"},
			explain:  "To start the nodes, or to inject the fault that the test asks for, dist needs a feature that this operating system does not have.",
			evidence: "operating system and processor, and what is missing",
			remedies: always(platform.Remedy, "exclude the test on this system with a build constraint: //go:build linux"),
		}, {
			code:     EngineUnavailable,
			title:    "Docker, Podman or Kubernetes is not reachable",
			problem:  "there is nothing that could run {image}",
			causes:   []string{"{err}", "neither Docker nor Podman answers"},
			explain:  "A program with an `image` runs in a container, which Docker or Podman starts. dist looks for their sockets where `docker` and `podman` do: DOCKER_HOST first, then Docker's current context, then the default locations. The daemon may not be running, or this user may lack permission to connect to it. For pods, dist connects to the API server of the current kubeconfig context.",
			evidence: "the sockets that dist tried, and the error for each",
			remedies: always(
				"give this user access to the daemon: sudo usermod -aG docker $USER, and log in again{if-denied}{if-container}",
				"start the daemon, and check that this command works: docker version{if-not-denied}{if-container}",
				"if the daemon listens elsewhere, name its socket: DOCKER_HOST=unix:///path/to/docker.sock{if-container}",
				"check that this command works: kubectl get pods{if-not-container}",
			),
		}, {
			code:     EngineImage,
			title:    "an image cannot be pulled",
			problem:  "the image of program {name} cannot be pulled",
			causes:   []string{"{err}", "the registry does not have it, or this user has no access to it"},
			explain:  "The `image` of a program is not on this machine, and could not be pulled. dist asks Docker or Podman to pull it, with the credentials stored by `docker login`. The image for pods is pulled by the Kubernetes cluster's machines, with the namespace's credentials.",
			evidence: "the response of the registry or the daemon",
			remedies: always(
				"install or unlock the credential helper, or remove it from credsStore or credHelpers in ~/.docker/config.json{if-helper}",
				"log in to the registry, which requires authentication: docker login{if-container}{if-unauthorized}",
				"if the image was built locally, compare `image` in [program.{name}] with the local images: docker images{if-not-helper}",
				"pull the image by hand, for a more detailed error: docker pull {image}",
				"if the image is private, log in to its registry: docker login{if-container}{if-not-helper}{if-not-unauthorized}",
				"use an image that the cluster's machines can pull: image in [kubernetes] of distributed.toml{if-not-container}",
			),
			mistake: true, // offline, a misspelt image looks like a missing one
		}, {
			code:     EngineBuild,
			title:    "an image does not build",
			problem:  "the image of program {name} does not build",
			causes:   []string{"{err}", "see the output of the build in the evidence"},
			explain:  "dist asks Docker or Podman to build the `dockerfile` of a program. A step of the build failed, or the Dockerfile is not valid.",
			evidence: "the step that failed, the last lines of the build's output",
			remedies: always(
				"correct the Dockerfile that `dockerfile` in [program.{name}] of distributed.toml names",
				"if a file is missing, check that it is in the build context and that .dockerignore does not exclude it",
				"to see all of the output, run docker build by hand",
			),
			mistake: true,
		}, {
			code:     EngineStart,
			title:    "a container or a pod cannot be started",
			problem:  "{node} cannot be started",
			causes:   []string{"{image} does not run: {err}", "{err}", "the daemon or the API server refused to start it"},
			explain:  "The image exists, but Docker, Podman or Kubernetes cannot run it as configured. The executable or the user may not exist in the image, or the image may be for another architecture. A pod also needs a machine with enough capacity, enough quota in its namespace, and admission policies that allow it.",
			evidence: "the response of the daemon or the API server",
			remedies: always("correct `image`, `entrypoint`, `args` or `user` in [program.{name}] until the command in the evidence works by hand{if-container}", "compare the pods' resources in [kubernetes] of distributed.toml with the namespace's quota and limits: kubectl describe quota,limits{if-not-container}"),
			mistake:  true,
		}, {
			code:     EngineMissing,
			title:    "dist's helper program for Docker or Kubernetes cannot be built",
			problem:  "the engine {path} cannot be built",
			causes:   []string{"{err}", "see the output of the go command in the evidence"},
			explain:  "dist starts containers and pods through helper programs, called engines, and builds each when a test first needs it. Each engine is a separate module, so it is not in a vendor directory unless your go.mod requires it. The first build downloads it and its dependencies.",
			evidence: "the go command's output from building the engine, dist's helper program that starts containers or pods",
			remedies: always(
				"if this machine is offline, run the test once with network access: later runs work offline{if-go}",
				"to vendor the engine, or to choose its version, add it to go.mod: go get -tool {path}@VERSION, with the version or the commit of dist{if-go}",
				"or build it elsewhere with CGO_ENABLED=0, and name the executable: DIST_ENGINE_DOCKER=/path/to/engine, or DIST_ENGINE_KUBERNETES",
			),
		}, {
			code:     EngineGone,
			title:    "the Docker or Kubernetes engine exited",
			problem:  "the helper process that starts {node} has exited",
			causes:   []string{"{err}", "it was killed, or it crashed"},
			explain:  "dist starts containers and pods through a helper process, the engine. It exited before the tests finished. Its containers and pods are removed.",
			evidence: "the last output of the engine, dist's helper process that starts containers or pods",
			remedies: always("run the tests again", "if the engine crashes every time, report its output as a bug in dist"),
			retry:    100 * time.Millisecond,
		}, {
			code:     EngineVersion,
			title:    "the Docker or Kubernetes engine has a different version",
			problem:  "this version of dist cannot talk to the program that starts containers or pods",
			causes:   []string{"{err}", "the engine belongs to a different version of dist"},
			explain:  "dist starts containers and pods through helper programs, called engines. Their modules are versioned together with dist. Either your go.mod requires a different version of an engine, or a DIST_ENGINE_ variable names an old executable.",
			evidence: "the versions of dist and of the engine, its helper program that starts containers or pods",
			remedies: always("use the same version of both: go get github.com/distkit/dist@VERSION github.com/distkit/dist/engines/docker@VERSION", "if a variable names the executable, rebuild it, or unset DIST_ENGINE_DOCKER"),
		},

		// TIME

		{
			code:     TimeDeadline,
			title:    "the test has too little time left",
			problem:  "-timeout is about to expire",
			causes:   []string{"the test waited {elapsed} for the cluster, and now there is too little time to stop the cluster before -timeout", "{limit} is left until -timeout, which is too little to start and stop a cluster", "the test binary has too little time left to start and stop a cluster"},
			explain:  "`go test` kills a test binary when its -timeout expires: by default after 10 minutes for all its tests together. dist does not start a cluster that it could not shut down cleanly before then.",
			evidence: "the test binary's deadline, and how long starting and stopping may take",
			remedies: always("allow the tests more time: go test -timeout 30m ./...", "find the slow tests: go test -v, or -json; split slow packages"),
		}, {
			code:     TimeStart,
			title:    "the cluster's startup timed out",
			problem:  "the start took longer than {limit}",
			causes:   []string{"{err}{if-step}", "the test's own timeout ran out; it includes building programs and pulling images{if-hurried}", "the machine, the container daemon or Kubernetes was slow"},
			explain:  "Preparing the nodes' files, running their `init` or `reset` commands, starting them and waiting until they are ready must all fit into `start_timeout`, or into the test's own `timeout`. This limit has nothing to do with `go test -timeout`.",
			evidence: "the stage of startup that timed out, the last lines of its output",
			remedies: always(
				"allow more time: timeout={longer} in the test's directive, or dist.Timeout{if-hurried}",
				"allow more time: start_timeout = \"{longer}\" in [cluster] of distributed.toml, or DIST_CLUSTER_START_TIMEOUT={longer}{if-not-hurried}",
				"give the daemon less to do at once: go test -p 1 -parallel 1 ./...{if-container}",
				"if the test starts the node itself, give that call a context with a later deadline{if-not-limited}",
			),
		}, {
			code:     TimeCanceled,
			title:    "the cluster's startup was canceled",
			problem:  "it was canceled",
			causes:   []string{"the context ended: {err}", "the context ended before the cluster was ready"},
			explain:  "The context for starting the cluster was canceled: the test had finished, or the run was interrupted (^C, or CI canceled the job).",
			evidence: "the context's error and cause",
			remedies: always("if you interrupted the run, there is nothing to do: dist stops the processes that it had started", "otherwise, check that Require is called from the test's goroutine, before the test ends"),
		},

		// USE

		{
			code:     UseParallel,
			title:    "Require comes before t.Parallel",
			problem:  "Require was called before t.Parallel",
			causes:   []string{"{name} would keep its cluster while it is paused, and tests that wait for a cluster could wait forever", "the test would keep its cluster while it is paused, and tests that wait for a cluster could wait forever"},
			explain:  "t.Parallel pauses a test until all serial tests in the package have finished. If the test already has a cluster, it holds the cluster all that time, and a serial test that needs one may wait forever.",
			evidence: "the test, and where it called Require",
			remedies: always("call t.Parallel first, then dist.Require", "distvet reports this with the position: go run github.com/distkit/dist/cmd/distvet ."),
		}, {
			code:     UseFuzz,
			title:    "Require is called inside f.Fuzz",
			problem:  "Require was called inside f.Fuzz",
			causes:   []string{"the function passed to f.Fuzz runs once per input, in worker processes: a cluster for each input would be far too slow"},
			explain:  "A fuzz target runs its inner function many thousands of times, so get the cluster outside it: call Require with f in the FuzzXxx function, and use the cluster in the inner function.",
			evidence: "the fuzz target, and where it called Require",
			remedies: always("call dist.Require(f) before f.Fuzz, and use that cluster in the function you pass to f.Fuzz"),
		}, {
			code:     UseSynctest,
			title:    "a cluster is used inside synctest.Test",
			problem:  "dist was called inside synctest.Test",
			causes:   []string{"the function passed to synctest.Test runs on a fake clock and cannot share channels or timers with the rest of the test binary; nodes are processes and use the real clock"},
			explain:  "Package testing/synctest runs a function and its goroutines in a bubble with its own clock. If a goroutine outside the bubble uses one of its channels or timers, the whole test binary crashes, and dist's goroutines are outside. dist therefore rejects the call, so that only this test fails.",
			evidence: "the clock belongs to a synctest bubble",
			remedies: always("call dist outside of synctest.Test: before it, after it, or in a test of its own", "if the code that runs on a node needs synctest.Test, test that code without a cluster"),
		}, {
			code:     UseConflict,
			title:    "Require conflicts with the test's requirement",
			problem:  "Require has conflicting options",
			causes:   []string{"{err}", "{name} already has a cluster with different options", "the test already has a cluster with different options"},
			explain:  "A test has one cluster. A second Require in the test, its subtests or a helper function returns the same cluster, so its options must not describe a different one. Nor may a call ask for more than the test's directive, because dist checks sizes and limits against the directive.",
			evidence: "the two conflicting descriptions of the cluster (Require calls or the directive), and their source positions",
			remedies: always("put what the call asks for in the directive (if the test computes the size, the largest possible size), and regenerate the bootstrap: go generate ./...{if-planned}", "give all Require calls of the test the same options, or give options only to the first call{if-not-planned}", "if you need different clusters, call Require in the subtests instead of their parent: each subtest then gets its own cluster{if-not-planned}"),
		}, {
			code:     UseClosure,
			title:    "a closure cannot be called on a node",
			problem:  "{name} is a closure",
			causes:   []string{"it is a function literal, or an instance of a generic function for a type parameter, which Go compiles to a function literal: it may use variables that exist only in the test process{if-generic}", "a function literal may use variables that exist only in the test process"},
			explain:  "dist sends a node only the name of the function, and copies of values. A function literal has no name that both sides know, and the variables that it captures do not exist on the node.",
			evidence: "the name and source position of the function that was to run on a node",
			remedies: always("instantiate the generic function where its type argument is known, and pass it on as an argument: call Apply(c, apply[int], 3), and do not write apply[T] inside Apply{if-generic}", "make it a package-level function, and pass the captured variables as its argument", "then regenerate the bootstrap: go generate ./..."),
		}, {
			code:     UseMethodValue,
			title:    "a method value cannot be called on a node",
			problem:  "{name} is a method value",
			causes:   []string{"its receiver exists only in the test process"},
			explain:  "A method value such as srv.Start contains its receiver, and the receiver does not exist on the node.",
			evidence: "the name and source position of the function that was to run on a node",
			remedies: always("write a package-level function that creates the receiver on the node and calls the method", "pass the data that the receiver needs as the function's argument"),
		}, {
			code:     UseUnregistered,
			title:    "the function is not known to the nodes",
			problem:  "{name} is not in the table of node functions",
			causes:   []string{"dist_gen_test.go does not list the function, and nothing called dist.Register for it"},
			explain:  "dist_gen_test.go lists the functions that may run on nodes. distgen finds them in the package's tests, in calls of Call, Serve, Do and the like. If a helper package passes a function of its own to these calls, that package has to register the function.",
			evidence: "the name and source position of the function that was to run on a node",
			remedies: always("if a test of this package names the function, regenerate the bootstrap: go generate ./...", "if a helper package calls it, add to that package: func init() { dist.Register({function}) }; for Serve and Do, use RegisterFunc or RegisterFuncArg"),
		}, {
			code:     UseValue,
			title:    "a value cannot be sent to a node",
			problem:  "the argument or result of {name} cannot be sent between processes",
			causes:   []string{"{err}", "the type has parts that have no meaning in another process"},
			explain:  "dist encodes arguments and results, and sends copies. Channels, functions, unexported fields and interfaces that hold unknown types have no meaning in another process.",
			evidence: "the type, and the part of it that cannot be sent",
			remedies: always("pass only data: numbers, strings, slices, maps, structs with exported fields, and generated protobuf messages", "give the type MarshalBinary and UnmarshalBinary methods", "distvet reports such types before the test runs: go run github.com/distkit/dist/cmd/distvet ."),
		},

		// LEFT

		{
			code:     LeftGoroutine,
			title:    "goroutines leaked on a node",
			problem:  "{name} left goroutines on {node}",
			causes:   []string{"goroutines that it started were still running when it ended: {leak}", "goroutines that it started were still running when it ended"},
			explain:  "A node can be reused only if it has no more goroutines than before the test: a leaked goroutine could change the next test's data. dist therefore replaces the node and reports the leak.",
			evidence: "the stacks of the goroutines that the test left running",
			remedies: always("stop the goroutines when the test ends: use Local.Context() or Local.Cleanup(stop)", "if the test does not need to reuse nodes, remove reuse from its directive: its nodes then exit with the test"),
		}, {
			code:     LeftListener,
			title:    "a listener leaked on a node",
			problem:  "{name} left a listener on {node}",
			causes:   []string{"a listener that it opened is still open: {leak}", "a listener that it opened is still open"},
			explain:  "A node can be reused only if it is not listening anywhere. Otherwise the next test could not bind the address, or would talk to the previous test's server.",
			evidence: "the address of the listener that the test left open",
			remedies: always("close the listener when the test ends: Local.Cleanup(func() { l.Close() }), or use Local.Listen, which does so itself", "if the test does not need to reuse nodes, remove reuse from its directive: its nodes then exit with the test"),
		}, {
			code:     LeftConnection,
			title:    "a connection leaked on a node",
			problem:  "{name} left a connection on {node}",
			causes:   []string{"a connection that it accepted or dialed is still open: {leak}", "a connection that it accepted or dialed is still open"},
			explain:  "A node can be reused only if the test has left no connection open on it, not even an idle one. Closing a listener does not close the connections that it has accepted.",
			evidence: "the addresses of the connection",
			remedies: always("close it in Local.Cleanup: http.Server.Close closes a server's connections, and http.Client.CloseIdleConnections a client's", "if the test does not need to reuse nodes, remove reuse from its directive: its nodes then exit with the test"),
		}, {
			code:     LeftChild,
			title:    "a child process leaked on a node",
			problem:  "{name} left a child process on {node}",
			causes:   []string{"a process that it started was still running: {leak}", "a process that it started was still running"},
			explain:  "A process started on a node was still running when the test ended. dist kills it together with its node. If it has left the process group, dist finds it by its environment and kills it too.",
			evidence: "the PID and command of the process that the test left running",
			remedies: always("start the process with exec.CommandContext(local.Context(), …), or kill it and wait for it in Local.Cleanup"),
		},

		{
			code:     FaultIneffective,
			title:    "a fault did not take effect",
			causes:   []string{"{err}", "nodes bypassed the fault, or it matched nothing"},
			explain:  "The test asked for a fault that cannot have taken effect: nodes bypassed the links that were cut, a process read the machine's clock despite a clock fault, a disk fault's pattern matched no file, or a failpoint was given a value of the wrong type. A test must not pass in that case. A fault that merely saw no traffic is only logged.",
			evidence: "other faults with the same problem",
			remedies: always("correct the fault as the cause says, or remove it from the test"),
		},

		{
			code:     Unknown,
			title:    "unknown cause",
			problem:  "{err}",
			causes:   []string{"unrecognized error: {err}", "unrecognized error"},
			explain:  "None of the other diagnoses fits. The evidence still lists everything that dist measured.",
			evidence: "the system's error, and all facts that came with the failure",
			remedies: always("run the tests again with more output: go test -v ./..., and read the node's log", "if dist should recognize this error, please report this output to the project"),
			retry:    time.Second,
		},
	}
})

// mainRemedies are for a TestMain that does not begin with dist.Main.
var mainRemedies = always(
	"make this the first statement of TestMain: os.Exit(dist.Main(m))",
	"move setup and cleanup into a wrapper, which only the test process runs:\n"+
		"type withSetUp struct{ *testing.M }\n"+
		"func (m withSetUp) Run() int { /* set up, and defer the cleanup */ return m.M.Run() }\n"+
		"func TestMain(m *testing.M) { os.Exit(dist.Main(withSetUp{M: m})) }",
	"go run github.com/distkit/dist/cmd/distvet -fix . makes either of these changes in a simple TestMain",
)
