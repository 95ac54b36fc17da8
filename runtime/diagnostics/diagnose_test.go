package diagnostics

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/distkit/dist/internal/failure/crashlog"
)

// TestTable holds the table to what the rest of the package relies on.
func TestTable(t *testing.T) {
	shape := regexp.MustCompile(`^DIST-[A-Z]+(-[A-Z]+)*$`)
	seen := make(map[Code]bool)
	for _, r := range table() {
		t.Run(string(r.code), func(t *testing.T) {
			if !shape.MatchString(string(r.code)) || seen[r.code] {
				t.Errorf("code %q is malformed or used twice", r.code)
			}
			seen[r.code] = true
			for what, text := range map[string]string{"title": r.title, "explanation": r.explain, "evidence": r.evidence} {
				if text == "" {
					t.Errorf("no %s", what)
				}
			}
			if strings.Contains(r.title, "{") {
				t.Errorf("title %q has facts: it is what is left when none is known", r.title)
			}
			if r.skip && (r.retry > 0 || r.reduce) {
				t.Error("a skip is not tried again")
			}
			// With nothing known there is still a cause, and something to do.
			for _, goos := range []string{"linux", "darwin", "windows", "freebsd"} {
				d := Diagnose(Failure{Code: r.code, OS: goos})
				if d.Code != r.code {
					t.Fatalf("Failure.Code %s gives %s", r.code, d.Code)
				}
				if d.Cause == "" {
					t.Errorf("%s: no cause when nothing is known", goos)
				}
				if len(d.Remedies) == 0 {
					t.Errorf("%s: no remedy when nothing is known", goos)
				}
				for _, remedy := range d.Remedies {
					if len(remedy) < 10 || strings.Contains(remedy, "{if-") {
						t.Errorf("%s: remedy %q", goos, remedy)
					}
				}
			}
		})
	}
}

// TestDiagnose has a failure for every row, and the text that matters of what
// comes out. Failures that a test can cause for real are in the other files,
// too; here is what decides.
func TestDiagnose(t *testing.T) {
	three, four := uint64(3), uint64(4)
	killed := &Exit{Code: -1, Signal: "killed"}
	full := func(name string) Facts { return Facts{Limits: []Limit{{Name: name, Max: 100, Used: 100}}} }
	race := []string{
		"==================", "WARNING: DATA RACE", "Write at 0x00c000012 by goroutine 7:", "  example.com/p.f()", "      /src/p.go:10 +0x1",
		"", "Previous write at 0x00c000012 by goroutine 6:", "==================", "exit status 66",
	}
	stacks := []string{
		"SIGQUIT: quit", "PC=0x1 m=0 sigcode=0", "", "goroutine 0 gp=0x1 m=0 mp=0x1 [idle]:", "runtime.futex()", "\t/go/src/runtime/futex.go:1 +0x1", "",
		"goroutine 1 gp=0x2 m=nil [chan receive, locked to thread]:", "runtime.gopark(0x1)", "\t/go/src/runtime/proc.go:1 +0x1", "a.b/p.wait(...)", "\t/src/p.go:7 +0x1", "a.b/p.init.0()", "\t/src/p.go:3 +0x1", "",
		"goroutine 2 gp=0x3 m=nil [force gc (idle)]:", "runtime.gopark(0x1)",
	}
	early := []string{ // it has not come to any package
		"SIGQUIT: quit", "PC=0x1 m=0 sigcode=0", "", "goroutine 1 gp=0x2 m=nil [runnable, locked to thread]:", "runtime.doInit1(0x1)", "\t/go/src/runtime/proc.go:1 +0x1", "",
		"rax    0x0", "gs     0x0",
	}
	tests := []struct {
		want  Code
		f     Failure
		cause string
	}{
		{ExecNotFound, Failure{Phase: PhaseExec, Path: "/x", Err: exec.ErrNotFound, Facts: Facts{Executable: &Executable{Path: "/x", Missing: true}}}, "/x does not exist"},
		{ExecInterpreter, Failure{Phase: PhaseExec, Path: "/x", Err: syscall.ENOENT, Facts: Facts{Executable: &Executable{Path: "/x", Interpreter: "/lib/ld-musl.so", NoInterp: true}}}, "/x exists, but its interpreter /lib/ld-musl.so does not"},
		{ExecPermission, Failure{Phase: PhaseExec, Path: "/x", Err: syscall.EACCES}, "permission denied"},
		{ExecNoExecMount, Failure{Phase: PhaseExec, Path: "/x/y", Err: syscall.EACCES, Facts: Facts{Executable: &Executable{Exec: true, NoExec: "/x"}}}, "/x is mounted noexec"},
		{ExecFormat, Failure{Phase: PhaseExec, Path: "/x", Err: syscall.ENOEXEC, Facts: Facts{Executable: &Executable{Format: "an ELF program for s390x"}}}, "/x is an ELF program for s390x; this machine runs"},
		{ExecBusy, Failure{Phase: PhaseExec, Path: "/x", Err: syscall.ETXTBSY}, "/x open for writing"},
		{ExecArgsTooLong, Failure{Phase: PhaseExec, Path: "/x", Err: syscall.E2BIG}, "the arguments and the environment of /x"},

		{NodeExitEarly, Failure{Phase: PhaseHandshake, Exit: &Exit{}}, "logged nothing"},
		{NodeExitEarly, Failure{Phase: PhaseHandshake, Path: "/bin/kv", Exit: &Exit{Code: 1}, Log: []string{"self-test:", "FAIL"}}, "its last message: FAIL"},
		{NodeExitEarly, Failure{Phase: PhaseHandshake, Path: "/bin/kv", Exit: &Exit{Code: 1}, OwnTestMain: true, Log: []string{"self-test:", "FAIL"}}, "its last message: FAIL"},
		{NodeInitPanic, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 2}, Log: []string{"panic: x", "", "goroutine 1 [running]:", "a.b/p.init()"}}, "a.b/p.init panicked: x"},
		{NodeFlags, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 2}, Log: []string{"flag provided but not defined: -x", "Usage of p.test:"}}, "-x"},
		{NodeFlags, Failure{Phase: PhaseHandshake, Path: "/bin/kv", Exit: &Exit{}, Log: []string{"flag provided but not defined: -x", "", "Usage: kv [options]"}}, "-x"},
		{NodeFlags, Failure{Phase: PhaseHandshake, Path: "/bin/kv", Exit: &Exit{Code: 1}, Log: []string{"Error: unknown flag: --x", "Usage:"}}, "--x"},
		{AddrInUse, Failure{Phase: PhaseHandshake, Path: "/bin/kv", Exit: &Exit{Code: 1}, Log: []string{"ignored: unknown flag: --x", "listen tcp :80: bind: address already in use"}}, ":80"},
		{NodeTestMain, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 1}, OwnTestMain: true}, "before dist.Main"},
		{NodeHandshakeTimeout, Failure{Phase: PhaseHandshake, Err: context.DeadlineExceeded, Limit: time.Second, Log: []string{"waiting for network", ""}}, "its last message: waiting for network"},
		{NodeNoChannel, Failure{Phase: PhaseBootstrap, Code: NodeNoChannel}, "its environment marks it as a node"},
		{NodeHandshakeTimeout, Failure{Phase: PhaseHandshake, Err: context.DeadlineExceeded, Limit: time.Second, Log: stacks}, "a.b/p.init.0 had not returned: [chan receive] in a.b/p.wait at /src/p.go:7"},
		{NodeChannel, Failure{Phase: PhaseHandshake, Code: NodeChannel, Err: errors.New("not a frame: one of unknown kind 9")}, "descriptor 3: not a frame"},
		{NodeHandshakeTimeout, Failure{Phase: PhaseHandshake, Err: context.DeadlineExceeded, Limit: time.Second, Log: slices.Concat([]string{"loading"}, early)}, "is blocked or slow; its last message: loading"},
		{NodeHandshakeTimeout, Failure{Phase: PhaseHandshake, Err: context.DeadlineExceeded, Limit: time.Second, Log: early}, "the program's own startup) is blocked or slow"},
		{NodeRecursion, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 1}, Log: []string{"dist: this test binary has started itself recursively, 9 levels deep"}}, "in every new process: 9 levels deep"},
		{NodeExit, Failure{Phase: PhaseCall, Exit: &Exit{Code: 1}}, "os.Exit, log.Fatal"},
		{NodeServe, Failure{Phase: PhaseCall, Exit: &Exit{Code: 1}, Log: []string{"FATAL: error from the served function kv.serve: torn log", "compacted"}}, "kv.serve: torn log"},
		{NodeNotListening, Failure{Code: NodeNotListening, Err: errors.New("nothing listens on port http")}, "port http"},
		{NodeSignal, Failure{Phase: PhaseCall, Exit: &Exit{Code: 137}}, "SIGKILL (137 is 128+9)"},
		{NodeSignal, Failure{Phase: PhaseCall, Exit: killed, Facts: Facts{OOMKills: &three}}, "the kernel's OOM killer has killed processes (3 so far), possibly including this one"},
		{NodeOutOfMemory, Failure{Phase: PhaseCall, Exit: killed, OOMBefore: &three, Facts: Facts{OOMKills: &four}}, "(1 killed since the node started)"},
		{NodeOutOfMemory, Failure{Phase: PhaseHandshake, Path: "redis", Exit: &Exit{Code: -1, Signal: "killed", Cause: CauseOOM}}, "its container exceeded its memory limit"},
		{NodeOutOfMemory, Failure{Phase: PhaseStop, Code: NodeExitUnnoticed, Exit: &Exit{Code: 1, Cause: CauseOOM}}, "its container exceeded its memory limit"},
		{NodeContainerGone, Failure{Phase: PhaseCall, Exit: &Exit{Code: -1, Signal: "killed", Cause: CauseDaemon}}, "daemon was stopped or restarted"},
		{NodeContainerGone, Failure{Phase: PhasePrepare, Code: ProgramInit, Exit: &Exit{Cause: CauseDaemon}}, "daemon was stopped or restarted"},
		{NodeContainerGone, Failure{Phase: PhaseStop, Code: NodeExitUnnoticed, Exit: &Exit{Code: 137, Cause: CauseRemoved}}, "removed the container"},
		{NodePanic, Failure{Phase: PhaseCall, Exit: &Exit{Code: 2}, Log: []string{"fatal error: all goroutines are asleep - deadlock!"}}, "fatal error: all goroutines are asleep"},
		{LimitProcesses, Failure{Phase: PhaseCall, Exit: &Exit{Code: 2}, Log: []string{"runtime/cgo: pthread_create failed: Resource temporarily unavailable", "SIGABRT: abort", "PC=0x7fb85cdfaeec m=4 sigcode=18446744073709551610", "", "goroutine 0 gp=0x3d8b6ea2d860 m=4 mp=0x3d8b6ea6b808 [idle]:"}}, "a shortage that dist could not find"},
		{NodePanic, Failure{Phase: PhaseStop, Code: NodePanic, Err: errors.New("a cleanup panicked: close: bad\n\ngoroutine 7 [running]:"), Log: []string{"panic: recovered"}}, "a cleanup panicked: close: bad"},
		{NodePanic, Failure{Phase: PhaseCall, Exit: &Exit{Code: 2}, Log: []string{"panic: dial tcp: cannot allocate memory", "", "goroutine 1 [running]:"}}, "cannot allocate memory"},
		{NodeHandlerPanic, Failure{Code: NodeHandlerPanic, Err: errors.New("panic: send on closed channel")}, "closed channel"},
		{NodeAssertion, Failure{Code: NodeAssertion, Err: errors.New(`the assertion Always("x") failed`)}, `Always("x")`},
		{NodeRace, Failure{Phase: PhaseStop, Exit: &Exit{Code: 66}, Log: race}, "Write at 0x00c000012 by goroutine 7: example.com/p.f() /src/p.go:10 +0x1"},
		{NodeExit, Failure{Phase: PhaseCall, Exit: &Exit{Code: 66}}, "os.Exit"}, // 66 alone is no race
		{NodeHung, Failure{Phase: PhaseCall, Node: "node-3", Elapsed: 2 * time.Second, Limit: time.Second}, "node-3 is running but not responding"},
		{NodeHung, Failure{Phase: PhaseStop, Code: NodeHung, Node: "node-3", Doing: "a cleanup is at p.go:7 [select]"}, "node-3 is stuck: a cleanup is at p.go:7"},
		{NodeExitUnnoticed, Failure{Phase: PhaseStop, Exit: &Exit{}}, "on its own"},
		{NodeExitUnnoticed, Failure{Phase: PhaseStop, Code: NodeExitUnnoticed, Exit: &Exit{Code: 2}, Log: []string{"panic: no quorum", "", "goroutine 7 [running]:", "main.f()"}}, "it panicked: no quorum"},

		{AddrInUse, Failure{Phase: PhasePrepare, Address: "127.0.0.1:80", Err: syscall.EADDRINUSE, Facts: Facts{Holders: []Holder{{UID: 7, Local: "0.0.0.0:80", State: "LISTEN"}}}}, "a process of another user (uid 7) holds 0.0.0.0:80"},
		{AddrInUse, Failure{Phase: PhaseCall, Address: "127.0.0.1:80", Err: syscall.EADDRINUSE, Facts: Facts{Holders: []Holder{{PID: 7, Command: "p.test", Local: "0.0.0.0:80", State: "LISTEN", Run: "abc", Ended: true}}}}, "pid 7 (p.test) holds 0.0.0.0:80; it is left over from a run of distributed tests that was killed"},
		{AddrInUse, Failure{Phase: PhaseCall, Address: "127.0.0.1:80", Err: syscall.EADDRINUSE, Facts: Facts{Holders: []Holder{{PID: 7, Command: "p.test", Local: "0.0.0.0:80", State: "LISTEN", Run: "abc", Lost: true}}}}, "pid 7 (p.test) holds 0.0.0.0:80; a run of distributed tests started it, but nothing is known about that run any more"},
		{AddrInUse, Failure{Phase: PhaseHandshake, Path: "/bin/kv", Exit: &Exit{Code: 1}, Log: []string{"listen tcp :8080: bind: address already in use"}, Given: []string{"127.0.0.1:8080", "127.0.0.2:8080"}}, "it listens on port 8080 of every address"},
		{AddrInUse, Failure{Phase: PhaseHandshake, Path: "/bin/kv", Exit: &Exit{Code: 1}, Log: []string{"listen tcp 0.0.0.0:80: bind: address already in use"}, Given: []string{"127.0.0.1:8080", "127.0.0.2:8080"}}, "no other process is known to hold it"},
		{AddrExhausted, Failure{Phase: PhasePrepare, Code: AddrExhausted, Source: "20000-20010"}, "every address in 20000-20010 is taken"},
		{AddrUnavailable, Failure{Phase: PhasePrepare, Address: "127.9.9.9:0", Err: syscall.EADDRNOTAVAIL}, "127.9.9.9:0 is not assigned to any interface"},
		{AddrPermission, Failure{Phase: PhasePrepare, Address: "127.0.0.1:80", Err: syscall.EACCES}, "only an administrator may use port 80"},

		{AddrUnavailable, Failure{Phase: PhaseHandshake, Code: AddrUnavailable, Address: "127.9.9.9:80", Err: syscall.ENETUNREACH}, "the loopback interface is down"},
		{AddrPermission, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 1}, Log: []string{"listen tcp 127.0.0.1:81: bind: permission denied"}}, "only an administrator may use port 81"},
		{AddrResolve, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 1}, Log: []string{"listen tcp: lookup localhost on 10.0.0.1:53: no such host"}}, "localhost is in neither /etc/hosts nor the DNS: lookup localhost"},
		{AddrResolve, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 1}, Log: []string{"dial tcp: lookup db.internal: no such host"}}, "lookup db.internal: no such host"},

		{LimitFiles, Failure{Phase: PhaseConfig, Err: syscall.EMFILE}, "has reached its limit of open files"},
		{LimitFiles, Failure{Phase: PhaseExec, Err: syscall.EMFILE}, "has reached its limit of open files"},
		{LimitFiles, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 1}, Log: []string{"open a: too many open files"}}, "it logged: open a: too many open files"},
		{LimitFiles, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 2}, Log: []string{"runtime: epollcreate failed with 24", "fatal error: runtime: netpollinit failed"}}, "it logged: runtime: epollcreate failed with 24"},
		{LimitFilesSystem, Failure{Phase: PhaseExec, Err: syscall.ENFILE, Facts: full("system files")}, "the system has 100 of 100 files open"},
		{LimitProcesses, Failure{Phase: PhaseExec, Err: syscall.EAGAIN, Facts: full("RLIMIT_NPROC")}, "100 of the 100 processes"},
		{LimitProcesses, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 2}, Log: []string{"runtime: failed to create new OS thread (have 2 already; errno=11)"}, Facts: full("RLIMIT_NPROC")}, "100 of the 100 processes"},
		{LimitPIDs, Failure{Phase: PhaseExec, Err: syscall.EAGAIN, Facts: full("pids.max")}, "the control group is running 100 of the 100"},
		{LimitMemory, Failure{Phase: PhaseExec, Err: syscall.ENOMEM, Facts: Facts{Limits: []Limit{{Name: "cgroup memory", Max: 64 << 20, Used: 64 << 20, Unit: "B"}}}}, "the control group has used 64.0 MiB of 64.0 MiB"},
		{LimitMemory, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 2}, Log: []string{"fatal error: runtime: out of memory"}}, "no shortage of memory was found"},
		{LimitMemory, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 2}, Log: []string{"fatal error: failed to reserve page summary memory"}, Facts: Facts{Limits: []Limit{{Name: "memory", Max: 100, Used: 1}}}}, "the process has reached its address space limit"},
		{LimitMachine, Failure{Phase: PhaseLimits, Code: LimitMachine, Asked: 5, Allowed: 10, Source: "2 cores, at 5 nodes each", Elapsed: 3 * time.Second, Details: []string{"TestX of p (pid 7) has held 10 nodes for 3s"}}, "after 3s there was still no capacity for 5 nodes: 10 may run at once, according to 2 cores"},

		{DirPermission, Failure{Phase: PhasePrepare, Path: "/d", Err: syscall.EACCES}, "permission denied"},
		{DirFull, Failure{Phase: PhasePrepare, Path: "/d", Err: syscall.ENOSPC, Facts: Facts{Dir: &Directory{Asked: "/d", Path: "/d", IsDir: true, NoInodes: true}}}, "the file system of /d has no inode left"},
		{DirReadOnly, Failure{Phase: PhasePrepare, Path: "/d", Err: syscall.EROFS}, "the file system of /d is mounted read-only"},
		{DirMissing, Failure{Phase: PhasePrepare, Path: "/d", Err: syscall.ENOENT}, "no such file"},

		{ConfigInvalid, Failure{Phase: PhaseConfig, Err: errors.New("distributed.toml:3:1: unknown key \"max_node\"; did you mean max_nodes?")}, "distributed.toml:3:1: unknown key"},
		{ConfigMissing, Failure{Phase: PhaseConfig, Path: "/m/distributed.toml", Err: fs.ErrNotExist}, "generated with /m/distributed.toml"},
		{ConfigProgram, Failure{Phase: PhaseConfig, Code: ConfigProgram, Name: "etcd"}, "neither [program.etcd] nor [attach.etcd] is in distributed.toml"},

		{ConfigPort, Failure{Phase: PhaseLimits, Code: ConfigPort, Name: "etcd", Err: errors.New(`the test asks for port "raft", and etcd has client, peer`)}, "etcd has client, peer"},

		{BootstrapMissing, Failure{Phase: PhaseBootstrap}, "no dist_gen_test.go beside the test"},
		{BootstrapMissing, Failure{Phase: PhaseBootstrap, Code: BootstrapMissing, Path: "a_test.go", Name: "TestX"}, "go test was given a_test.go instead of its package"},
		{BootstrapStale, Failure{Phase: PhaseBootstrap, Name: "TestX"}, "before TestX needed a cluster"},
		{BootstrapTestMain, Failure{Phase: PhaseBootstrap, OwnTestMain: true}, "must hand over to dist.Main"},

		{SizeMaxNodes, Failure{Phase: PhaseLimits, Asked: 20, Allowed: 16, Source: "max_nodes of distributed.toml"}, "max_nodes of distributed.toml allows 16, the test asks for 20"},
		{BootstrapTestMain, Failure{Phase: PhaseHandshake, Node: "node-1", Exit: &Exit{Code: 97}, OwnTestMain: true, Log: []string{"dist: this process was started as a node, but its TestMain has run the tests: …"}}, "node-1 ran the tests instead"},
		{SizeCI, Failure{Phase: PhaseLimits, Asked: 20, Allowed: 8, Source: "ci.max_nodes"}, "ci.max_nodes allows 8"},
		{SizeMachine, Failure{Phase: PhaseLimits, Asked: 20, Allowed: 4, Source: "512 MiB of memory"}, "512 MiB of memory allows 4 nodes here"},

		{ModeOff, Failure{Phase: PhaseLimits, Code: ModeOff, Source: "DIST_CLUSTER_MODE"}, `mode is "off", set by DIST_CLUSTER_MODE`},
		{ModeManual, Failure{Phase: PhaseLimits, Code: ModeManual}, `mode is "manual"`},
		{ModeShort, Failure{Phase: PhaseLimits, Code: ModeShort}, "the tests run with -short"},
		{ClusterTeardown, Failure{Code: ClusterTeardown, Phase: PhaseStop, Limit: 80 * time.Second}, "had not finished after 1m20s"},
		{ClusterBusy, Failure{Code: ClusterBusy, Phase: PhasePrepare, Name: "etcd-1", Elapsed: 3 * time.Second, Details: []string{"TestX has held it for 2s"}}, "the test waited 3s for its turn"},
		{ClusterGone, Failure{Code: ClusterGone, Phase: PhaseCall, Err: errors.New("EOF")}, "exited: EOF"},
		{ClusterGone, Failure{Code: ClusterGone, Phase: PhasePrepare, Name: "etcd-1"}, "cluster etcd-1 was stopped"},
		{ClusterSize, Failure{Code: ClusterSize, Phase: PhaseLimits, Name: "staging", Asked: 5, Allowed: 3}, "the test needs 5 nodes, the cluster has 3"},
		{ClusterUnfit, Failure{Code: ClusterUnfit, Phase: PhaseLimits, Name: "etcd-1", Err: errors.New("too small: 3 nodes, 5 asked for")}, "the cluster is too small: 3 nodes"},
		{ClusterUnreachable, Failure{Code: ClusterUnreachable, Phase: PhasePrepare, Name: "staging", Err: errors.New("connection refused")}, "connection refused"},
		{ClusterVersion, Failure{Code: ClusterVersion, Phase: PhasePrepare, Err: errors.New("protocol 2 here, 1 there")}, "protocol 2 here"},
		{ClusterRefused, Failure{Code: ClusterRefused, Phase: PhasePrepare, Err: errors.New("it closed the connection after receiving the secret from /c/x.owner")}, "after receiving the secret from /c/x.owner"},
		{ProgramBuild, Failure{Code: ProgramBuild, Phase: PhasePrepare, Path: "./cmd/kv", Err: errors.New("cmd/kv/main.go:7:2: undefined: x"), Details: []string{"# example.com/kv", "cmd/kv/main.go:7:2: undefined: x"}}, "cmd/kv/main.go:7:2: undefined: x"},
		{ProgramVersion, Failure{Code: ProgramVersion, Phase: PhasePrepare, Path: "x.io/kv@v1.2.3", Err: errors.New("go: x.io/kv@v1.2.3: unknown revision")}, "go: x.io/kv@v1.2.3: unknown revision"},
		{FaultIneffective, Failure{Code: FaultIneffective, Phase: PhaseStop, Err: errors.New("no file matches")}, "no file matches"},
		{ProgramInstrument, Failure{Code: ProgramInstrument, Phase: PhasePrepare, Path: "./cmd/kv", Err: errors.New("matches no package")}, "matches no package"},
		{ProgramFailpoints, Failure{Code: ProgramFailpoints, Phase: PhasePrepare, Path: "./cmd/kv", Err: errors.New("no package has a comment")}, "no package has a comment"},
		{NodePodGone, Failure{Code: NodeExitUnnoticed, Phase: PhaseStop, Exit: killed, Log: []string{PodGone + "pod a-7: Evicted"}}, "pod a-7: Evicted"},
		{ProgramNotReady, Failure{Code: ProgramNotReady, Phase: PhaseHandshake, Node: "node-1", Limit: time.Second, Err: errors.New("GET http://127.0.0.1:1/: connection refused")}, "it is running but not ready: GET http://127.0.0.1:1/: connection refused"},
		{ProgramNotReady, Failure{Code: ProgramNotReady, Phase: PhaseHandshake, Node: "node-1", Log: []string{"waiting for peers"}}, "its last message: waiting for peers"},
		{ProgramProbe, Failure{Code: ProgramProbe, Phase: PhasePrepare, Err: errors.New("the go command is not in PATH")}, "not in PATH"},
		{ProgramUnhealthy, Failure{Code: ProgramUnhealthy, Phase: PhaseCall, Node: "node-1", Err: errors.New("HTTP 503")}, "HTTP 503"},
		{ProgramInit, Failure{Code: ProgramInit, Phase: PhasePrepare, Name: "kv", Exit: &Exit{Code: 3}, Log: []string{"no such primary"}}, "it ended with exit status 3; its last message: no such primary"},
		{ProgramReset, Failure{Code: ProgramReset, Phase: PhasePrepare, Name: "kv", Exit: &Exit{Code: 3}, Log: []string{"no such table"}}, "it ended with exit status 3; its last message: no such table"},
		{ProgramStop, Failure{Code: ProgramStop, Phase: PhaseStop, Node: "node-1", Name: "etcd", Limit: 5 * time.Second}, "program etcd did not exit within 5s"},
		{EnginePlatform, Failure{Phase: PhasePrepare, Err: errors.ErrUnsupported}, "unsupported operation"},
		{EngineUnavailable, Failure{Code: EngineUnavailable, Phase: PhasePrepare, Err: errors.New("nobody listens at /var/run/docker.sock")}, "nobody listens at /var/run/docker.sock"},
		{EngineImage, Failure{Code: EngineImage, Phase: PhasePrepare, Name: "db", Err: errors.New("manifest unknown")}, "manifest unknown"},
		{EngineBuild, Failure{Code: EngineBuild, Phase: PhasePrepare, Name: "api", Err: errors.New("RUN make: exit status 2")}, "RUN make: exit status 2"},
		{EngineStart, Failure{Code: EngineStart, Phase: PhasePrepare, Node: "node-1", Err: errors.New("no such user")}, "no such user"},
		{EngineMissing, Failure{Code: EngineMissing, Phase: PhasePrepare, Err: errors.New("module lookup disabled by GOPROXY=off")}, "GOPROXY=off"},
		{EngineGone, Failure{Code: EngineGone, Phase: PhasePrepare, Err: errors.New("EOF")}, "EOF"},
		{EngineVersion, Failure{Code: EngineVersion, Phase: PhasePrepare, Err: errors.New("protocol 2 here, 1 there")}, "protocol 2 here"},
		{TimeDeadline, Failure{Phase: PhaseLimits, Limit: 2 * time.Second}, "2s is left until -timeout"},
		{TimeStart, Failure{Code: TimeStart, Err: errors.New("the daemon was slow")}, "the daemon was slow"},
		{TimeStart, Failure{Code: TimeStart, Err: context.DeadlineExceeded, Source: SourceTimeout}, "the test's own timeout ran out"},
		{TimeCanceled, Failure{Phase: PhaseHandshake, Err: context.Canceled}, "context canceled"},

		{UseParallel, Failure{Code: UseParallel, Name: "TestX"}, "TestX would keep its cluster"},
		{UseFuzz, Failure{Code: UseFuzz}, "once per input"},
		{UseSynctest, Failure{Code: UseSynctest}, "fake clock"},
		{UseConflict, Failure{Code: UseConflict, Name: "TestX", Details: []string{"nodes=3", "nodes=5"}}, "TestX already has a cluster"},
		{UseClosure, Failure{Code: UseClosure, Name: "p.TestX.func1"}, "function literal"},
		{UseClosure, Failure{Code: UseClosure, Name: "p.Apply[...].func1"}, "an instance of a generic function for a type parameter"},
		{UseMethodValue, Failure{Code: UseMethodValue}, "its receiver exists only in the test process"},
		{UseUnregistered, Failure{Code: UseUnregistered, Name: "helper.Start"}, "does not list the function"},
		{UseValue, Failure{Code: UseValue, Name: "p.Config", Err: errors.New("field Done is a channel")}, "field Done is a channel"},
		{LeftGoroutine, Failure{Code: LeftGoroutine, Phase: PhaseStop, Name: "TestX", Details: []string{"p.loop at p.go:7"}}, "were still running when it ended: p.loop at p.go:7"},
		{LeftListener, Failure{Code: LeftListener, Phase: PhaseStop, Details: []string{"127.0.0.1:8080"}}, "still open: 127.0.0.1:8080"},
		{LeftConnection, Failure{Code: LeftConnection, Phase: PhaseStop, Details: []string{"127.0.0.1:8080"}}, "accepted or dialed is still open: 127.0.0.1:8080"},
		{LeftChild, Failure{Code: LeftChild, Phase: PhaseStop, Details: []string{"pid 7 (sleep 60)"}}, "pid 7 (sleep 60)"},
		{Unknown, Failure{Phase: PhaseExec, Err: errors.New("something odd")}, "something odd"},
	}
	covered := make(map[Code]bool)
	for _, tt := range tests {
		covered[tt.want] = true
		t.Run(string(tt.want), func(t *testing.T) {
			if strings.Contains(string(tt.want), "EXEC") && runtime.GOOS == "windows" {
				t.Skip("package syscall invents these numbers on Windows")
			}
			d := check(t, tt.f, tt.want, tt.cause)
			text := d.Error()
			first, _, _ := strings.Cut(text, "\n")
			if !strings.HasPrefix(first, "dist: cannot ") || !strings.HasSuffix(first, "   ["+string(tt.want)+"]") {
				t.Errorf("first line %q", first)
			}
			if strings.HasSuffix(text, "\n") || looseEnd.MatchString(text) {
				t.Errorf("text with a loose end:\n%s", text)
			}
			if again := Diagnose(tt.f).Error(); again != text {
				t.Errorf("the same failure gives another text:\n%s\n%s", text, again)
			}
		})
	}
	for _, code := range Codes() {
		if !covered[code] {
			t.Errorf("nothing here gives %s", code)
		}
	}
}

func TestAddressIn(t *testing.T) {
	for text, want := range map[string]string{
		"2026/01/02 15:04:05 listen tcp 127.0.0.1:80: bind: address already in use":             "127.0.0.1:80",
		`{"pid":7,"error":"listen tcp 127.0.0.1:80: bind: address already in use","attempt":3}`: "127.0.0.1:80",
		`{"pid":7,"error":"listen tcp [::1]:80: bind: address already in use","took":0.25}`:     "[::1]:80",
		`{"error":"cannot listen on \":80\": address already in use","pid":7}`:                  ":80",
		`cannot listen on ":80": address already in use`:                                        ":80",
		"Error: listen EADDRINUSE: address already in use :::80":                                ":80",
		`{"pid":7,"error":"address already in use"}`:                                            "",
	} {
		if got := addressIn(text); got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

// TestFirstRemedy has the same diagnosis for different causes: what is to be done
// first depends on what is known.
func TestFirstRemedy(t *testing.T) {
	exits := func(log string) Failure {
		return Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 1}, Log: []string{log}, OS: "linux"}
	}
	held := func(self bool) Failure {
		return Failure{Phase: PhasePrepare, Address: "127.0.0.1:80", Err: syscall.EADDRINUSE, OS: "linux", Facts: Facts{Holders: []Holder{{PID: 7, Command: "x", Local: "127.0.0.1:80", Self: self}}}}
	}
	program := func(f Failure) Failure {
		f.Path, f.Name = "/bin/kv", "kv"
		return f
	}
	unready := func(listens ...string) Failure {
		return Failure{Phase: PhaseHandshake, Code: ProgramNotReady, Address: "127.1.1.1:80", OS: "linux", Facts: Facts{Listening: append([]string{}, listens...)}}
	}
	answers := func(text string) Failure {
		f := unready("127.1.1.1:80")
		f.Err = errors.New(text)
		return f
	}
	size := func(source string) Failure {
		return Failure{Phase: PhaseLimits, Code: SizeMachine, Asked: 5, Allowed: 2, Source: source, OS: "linux"}
	}
	files := func(most uint64) Failure {
		return Failure{Phase: PhaseExec, Err: syscall.EMFILE, OS: "linux", Facts: Facts{Limits: []Limit{{Name: "RLIMIT_NOFILE", Max: most, Used: most}}}}
	}
	for _, tt := range []struct {
		f    Failure
		want string
	}{
		{exits("no licence"), "fix the problem reported in the node's log"},
		{exits(""), "look for os.Exit"},
		{program(exits("no licence")), "fix the problem reported in the program's log"},
		{Failure{Phase: PhaseCall, Exit: &Exit{Code: 1}, Log: []string{crashlog.Undelivered + "kv_test.go:9: stale"}}, "fix the failure that dist.T reported"},
		{held(true), "close that listener"},
		{held(false), "if that process is not needed: kill 7"},
		{unready("127.0.0.1:80"), "make the program listen on 127.1.1.1:80, which dist probes: {{.Listen"},
		{unready("127.1.1.1:80"), "check its response and its log for what the program needs"},
		{answers("HTTP 404 Not Found"), "correct `path` in `ready`"},
		{answers("HTTP 404 from a server that does not speak gRPC"), "check its response"},
		{answers("127.1.1.1:80: TLS failed: first record does not look like a TLS handshake"), "if the port requires a client certificate"},
		{unready(), "if the program is just slow"},
		{size("the limit of 12 open files (ulimit -n)"), "raise the limit of open files: ulimit -n"},
		{size("the limit of 12 processes (ulimit -u)"), "raise the limit of processes: ulimit -u"},
		{Failure{Phase: PhaseLimits, Code: SizeMachine, Asked: 250, Files: 2000, Source: "the limit of 1024 open files (ulimit -n)"}, "raise the limit of open files: ulimit -n 2000 "},
		{Failure{Phase: PhaseLimits, Code: SizeMachine, Asked: 300, Threads: 4800, Source: "the limit of 4096 processes (ulimit -u)"}, "raise the limit of processes: ulimit -u 4800 "},
		{Failure{Phase: PhaseExec, Err: syscall.EAGAIN, OS: "linux", Facts: Facts{Limits: []Limit{{Name: "RLIMIT_NPROC", Max: 5000, Used: 5000}}}}, "raise the limit: ulimit -u 10000;"},
		{size("resources.max_nodes_on_machine"), "raise max_nodes_on_machine"},
		{size("512 MiB of memory"), "run the test on a larger machine"},
		{Failure{Code: ProgramBuild, Path: "./srv", Err: errors.New("the go command is not in PATH")}, "if the program does not need to be built, name its executable: DIST_PROGRAM_NAME_COMMAND="},
		{Failure{Code: ProgramBuild, Path: "./srv@v1.2.3"}, "build the revision by hand: git worktree add /tmp/try v1.2.3"},
		{Failure{Code: ProgramBuild, Path: "x.io/srv@v1.2.3"}, "build the module's version by hand, in an empty directory: go mod init try && go get x.io/srv@v1.2.3 && go build -o /dev/null x.io/srv"},
		{Failure{Code: ProgramVersion, Path: "./srv@v1.2.3", Err: errors.New("the repository is a shallow clone, which lacks v1.2.3")}, "fetch the missing history: git fetch --unshallow --tags"},
		{Failure{Code: ProgramVersion, Path: "./srv@v1.2.3"}, "correct the name, or fetch it from the remote repository: git fetch --tags"},
		{Failure{Code: ProgramVersion, Path: "x.io/srv@v1.2.3"}, "correct the version"},
		{Failure{Name: "db", Exit: &Exit{Code: 137, Cause: CauseOOM}}, "raise `memory` in [program.db]"},
		{Failure{Exit: &Exit{Cause: CauseDaemon}}, "do not stop or restart the daemon"},
		{Failure{Exit: &Exit{Cause: CauseRemoved}}, "do not remove containers"},
		{Failure{Code: EngineImage, Name: "db", Image: "x.io/db", Err: errors.New("the credential helper docker-credential-pass failed")}, "install or unlock the credential helper"},
		{Failure{Code: EngineImage, Name: "db", Image: "x.io/db", Err: errors.New("401 Unauthorized")}, "log in to the registry"},
		{files(64), "raise the limit, which is very low"},
		{files(4096), "look for connections, response bodies and files that the tests do not close"},
		{Failure{Phase: PhaseExec, Path: "/a", Err: syscall.EACCES, OS: "linux", Facts: Facts{Executable: &Executable{Path: "/a", Directory: true}}}, "name the file itself"},
		{Failure{Phase: PhasePrepare, Path: "/a/b", Err: syscall.ENOTDIR, OS: "linux", Facts: Facts{Dir: &Directory{Asked: "/a/b", Path: "/a"}}}, "move that file away"},
		{Failure{Phase: PhasePrepare, Path: "/a/b", Err: syscall.ENOENT, OS: "linux", Facts: Facts{Dir: &Directory{Asked: "/a/b", Path: "/a", IsDir: true}}}, "create it: mkdir -p /a/b"},
		{Failure{Phase: PhaseExec, Path: "/a b/it's", Err: syscall.EACCES, OS: "linux"}, `chmod +x '/a b/it'\''s'`},
		{Failure{Code: ProgramNotReady, Source: SourceTimeout}, "if the program is just slow, allow more time: timeout=60s in the test's directive"},
		{Failure{Code: ProgramNotReady}, "if the program is just slow, allow more time: ready = "},
		{Failure{Code: ProgramNotReady, Limit: 2 * time.Minute}, `if the program is just slow, allow more time: ready = { …, timeout = "240s"`},
		{program(exits("can't run as root without the -u switch")), "if it refuses to run as root, set `user`"},
		{program(exits("cannot open /root/kv.conf")), "fix the problem reported in the program's log"},
		{Failure{Code: UseConflict, Source: SourceDirective}, "put what the call asks for in the directive"},
		{Failure{Code: UseConflict}, "give all Require calls of the test the same options"},
	} {
		if d := Diagnose(tt.f); len(d.Remedies) == 0 || !strings.HasPrefix(d.Remedies[0], tt.want) {
			t.Errorf("%s: %q; want %q first", d.Code, d.Remedies, tt.want)
		}
	}
}

// looseEnd is a fact that was not filled in.
var looseEnd = regexp.MustCompile(`\{[a-z-]+\}`)

func TestText(t *testing.T) {
	var log []string
	for i := range 30 {
		log = append(log, fmt.Sprintf("line %d", i+1))
	}
	d := Diagnose(Failure{
		Phase: PhaseHandshake, Op: "start 3 nodes for TestLeader", Node: "node-2", OS: "linux",
		Exit: &Exit{Code: 3}, Elapsed: 4123 * time.Microsecond, Log: log[:22], PID: 4711,
		Fallback: "tried 3 times (100ms, 200ms, 400ms apart)",
	})
	want := `dist: cannot start 3 nodes for TestLeader: node-2 exited during startup (exit status 3)   [DIST-NODE-EXIT-EARLY]
    cause:    it exited on its own; its last message: line 22
    evidence: exit status 3 after 4.1ms
              phase: handshake, from process start to its first response
              pid of node-2: 4711
              | … (2 lines before)
              | ` + strings.Join(log[2:22], "\n              | ") + `
    remedy:   fix the problem reported in the node's log, or change the init function so that it does not exit on a node
              look for os.Exit, log.Fatal and system calls in init functions and package variable initializers, in the tests and in the packages they import
              run just the initialization code, without dist: go test -run '^$' .
    instead:  tried 3 times (100ms, 200ms, 400ms apart)
    more:     go tool distkit help DIST-NODE-EXIT-EARLY`
	if diff := cmp.Diff(want, d.Error()); diff != "" {
		t.Errorf("text (-want +got):\n%s", diff)
	}
}

// A server that logs each question whether it is ready says other things, too.
func TestRepeatedLines(t *testing.T) {
	log := []string{"12:00:00 starting", "12:00:01 no route to node-2"}
	for i := range 40 {
		log = append(log, fmt.Sprintf("12:00:02.%03d not ready", i))
	}
	log = append(log, "12:00:03 no route to node-3", "12:00:03 no route to node-3")
	got, before := Latest(log, 5)
	want := []string{"12:00:01 no route to node-2", "… (39 more like the next)", "12:00:02.039 not ready", log[42], log[43]}
	if diff := cmp.Diff(want, got); diff != "" || before != 1 {
		t.Errorf("%d before (-want +got):\n%s", before, diff)
	}
}

// GOTMPDIR does not move a program that dist builds, wherever it does.
func TestBuiltOnNoExec(t *testing.T) {
	for path, built := range map[string]bool{
		"/build/x/dist/build/kv-0123/4567/kv":            true,
		"/x/dist-a2n4xdgeikljzwp7/build/kv-0123/4567/kv": true,
		"/x/build/kv": false,
	} {
		d := Diagnose(Failure{Phase: PhaseExec, Path: path, Err: syscall.EACCES, Facts: Facts{Executable: &Executable{Exec: true, NoExec: "/x"}}})
		if got := strings.Contains(strings.Join(d.Remedies, "\n"), "XDG_CACHE_HOME="); got != built {
			t.Errorf("%s: %q", path, d.Remedies)
		}
	}
}

// No package imports a program: go mod tidy keeps its module for a tool only.
func TestProgramOfMissingModule(t *testing.T) {
	d := Diagnose(Failure{Code: ProgramBuild, Phase: PhasePrepare, Path: "example.com/server"})
	if want := "go get -tool example.com/server"; !strings.Contains(strings.Join(d.Remedies, "\n"), want) {
		t.Errorf("%q; want %s", d.Remedies, want)
	}
}

// What can be typed has to help: with 80 allowed, 53 is still refused.
func TestLowPort(t *testing.T) {
	d := Diagnose(Failure{Phase: PhasePrepare, Address: "127.0.0.1:53", Err: syscall.EACCES, OS: "linux"})
	if want := "ip_unprivileged_port_start=53"; !strings.Contains(strings.Join(d.Remedies, "\n"), want) {
		t.Errorf("%q; want %s", d.Remedies, want)
	}
}

func TestJSON(t *testing.T) {
	d := Diagnose(Failure{Phase: PhaseExec, Op: "start node-1", Path: "/x", Err: syscall.ETXTBSY, OS: "windows"})
	data, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	var fields map[string]any
	if err := json.Unmarshal(data, &fields); err != nil {
		t.Fatal(err)
	}
	want := map[string]any{
		"code": "DIST-EXEC-BUSY", "title": "the file is still being written", "problem": "cannot start node-1: /x is still open for writing",
		"cause": "some process has /x open for writing", "evidence": []any{syscall.ETXTBSY.Error(), "phase: exec, while starting the process"}, "phase": "exec",
		"remedies": []any{"write the program under another name and rename it when it is complete"},
		"retry":    true, "retry_after": "50ms", "retry_after_ns": 5e7, "reduce": false, "skip": false,
		"error": syscall.ETXTBSY.Error(), "more": "docs/reference/diagnoses.md#dist-exec-busy",
	}
	if diff := cmp.Diff(want, fields); diff != "" {
		t.Errorf("fields (-want +got):\n%s", diff)
	}
	back := new(Diagnosis)
	if err := json.Unmarshal(data, back); err != nil {
		t.Fatal(err)
	}
	if back.Error() != d.Error() || back.RetryAfter != d.RetryAfter || back.Err.Error() != d.Err.Error() {
		t.Errorf("read back: %+v", back)
	}
}

// TestInner checks that a diagnosis made below is not made again above.
func TestInner(t *testing.T) {
	inner := Diagnose(Failure{Phase: PhaseExec, Op: "start node-1", Err: syscall.EMFILE})
	outer := Diagnose(Failure{Phase: PhaseHandshake, Err: fmt.Errorf("cluster: %w", inner), Fallback: "tried twice"})
	if outer.Code != LimitFiles || outer.Problem != inner.Problem || outer.Fallback != "tried twice" || inner.Fallback != "" {
		t.Errorf("got %+v", outer)
	}
}

func TestGatherBounded(t *testing.T) {
	release := make(chan struct{})
	defer close(release)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	var facts Facts
	gather(ctx, &facts, []probe{
		{"a dead file system", func(context.Context) (func(*Facts), error) { <-release; return nil, nil }},
		{"a bug", func(context.Context) (func(*Facts), error) { panic("oops") }},
	})
	if len(facts.Missing) != 2 || facts.Missing[0] != "a dead file system: took too long" {
		t.Errorf("missing: %q", facts.Missing)
	}
}

func TestCodeInRemedyIsIndented(t *testing.T) {
	d := &Diagnosis{Remedies: []string{"write:\nfunc f() {}", "or not"}}
	if want := "remedy:   write:\n                  func f() {}\n              or not"; !strings.Contains(d.Error(), want) {
		t.Errorf("got\n%s\nwant\n%s", d.Error(), want)
	}
}

func TestCertificateForAnotherAddress(t *testing.T) {
	for line, want := range map[string]bool{
		"x509: certificate is valid for 127.0.0.1, ::1, not 127.44.0.2":                             true,
		"x509: cannot validate certificate for 127.44.0.2 because it doesn't contain any IP SANs":   true,
		"certificate verify failed: IP address mismatch, certificate is not valid for '127.44.0.2'": true,
		"x509: certificate is valid for a.example, not b.example":                                   false,
		"x509: certificate signed by unknown authority":                                             false,
	} {
		d := Diagnose(Failure{Code: ProgramNotReady, Log: []string{line}})
		if got := strings.Contains(d.Remedies[0], `addresses = "ports"`); got != want {
			t.Errorf("%s: the remedies are %q", line, d.Remedies)
		}
	}
}

func TestLongSocketPath(t *testing.T) {
	long := "/" + strings.Repeat("x", 107)
	for line, want := range map[string]bool{
		"listen unix " + long + ": bind: invalid argument":       true,
		"dial unixgram " + long + ": connect: invalid argument":  true,
		"Error: listen EINVAL: invalid argument " + long:         true,
		"OSError: AF_UNIX path too long":                         true,
		`Unix-domain socket path "` + long + `" is too long`:     true,
		"listen unix " + long[:103] + ": bind: invalid argument": false,
		"open " + long + ": invalid argument":                    false,
	} {
		d := Diagnose(Failure{Code: ProgramNotReady, Log: []string{line}})
		if got := strings.Contains(d.Remedies[0], "Unix socket is too long"); got != want {
			t.Errorf("%s: the remedies are %q", line, d.Remedies)
		}
	}
}
