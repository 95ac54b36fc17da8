//go:build linux

package e2e_test

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// TestPrograms runs the tests of testdata/programs, whose nodes run a program.
func TestPrograms(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	if _, err := e2e.Programs.Path(); err != nil {
		t.Fatal(err)
	}
	const good = "^Test(Again|Starts|Fresh.|Shared[12]|Faults|Call|Mixed|Dir)$"
	for _, test := range []struct {
		name   string
		args   []string
		env    string
		status int
		want   []string
	}{
		{name: "good", args: []string{"-test.run=" + good, "-test.count=2", "-test.shuffle=on", "-test.v"},
			want: []string{`--- PASS: TestFaults`, `cluster kv-`, `node-1 killed in`}},
		{name: "good, ports", args: []string{"-test.run=" + good}, env: "DIST_NETWORK_ADDRESSES=ports"},
		{name: "kept", args: []string{"-test.run=Fresh", "-test.v"},
			want: []string{`(?s)Fresh1.*dist: cluster (kv-\S+): started.*Fresh2.*dist: cluster kv-\S+: reused`}},
		{name: "never kept", args: []string{"-test.run=Fresh", "-test.v"}, env: "DIST_CLUSTER_REUSE=never",
			want: []string{`(?s)Fresh1.*: started.*Fresh2.*: started`, `!: reused`}},
		{name: "broken", args: []string{"-test.run=Broken"}, status: 1,
			want: []string{`cannot get a cluster of broken for TestBroken: `, `DIST-ADDR-RESOLVE`, `exit status 1`, `no-such-host\.invalid`, `!timeout`}},
		{name: "never ready", args: []string{"-test.run=Starts|Fresh."}, env: "DIST_PROGRAM_KV_READY_TCP= DIST_PROGRAM_KV_READY_LOG=never DIST_PROGRAM_KV_READY_TIMEOUT=300ms", status: 1,
			want: []string{`DIST-PROGRAM-NOT-READY`, `FAIL: TestFresh2`}},
		{name: "ready at the third try", args: []string{"-test.run=^TestReadyAtLast$", "-test.v"}, status: 1,
			want: []string{`DIST-PROGRAM-NOT-READY`, `FAIL: TestReadyAtLast/second`, `PASS: TestReadyAtLast/third`}},
		{name: "dies", args: []string{"-test.run=^TestDies$"}, status: 1,
			want: []string{`DIST-NODE-EXIT-UNNOTICED`, `exit status 3`, `node-2 \| .*asked to exit`}},
		{name: "dies, which fails the test", args: []string{"-test.run=^TestDiesAndFails$"}, status: 1,
			want: []string{`nobody serves`, `DIST-NODE-EXIT-UNNOTICED`, `exit status 3`}},
		{name: "dies and is restarted", args: []string{"-test.run=DiesAndRestarts"}, status: 1,
			want: []string{`DIST-NODE-EXIT-UNNOTICED`, `exit status 3`, `\| .*asked to exit`}},
		{name: "dies, and is looked at", args: []string{"-test.run=^TestLooks$"}, status: 1, want: []string{`DIST-NODE-EXIT-UNNOTICED`, `exit status 3`}},
		{name: "ends as expected", args: []string{"-test.run=^TestWaits$", "-test.v"}, want: []string{`node-2 was not restarted as broken: .*DIST-ADDR-RESOLVE`}},
		{name: "killed", args: []string{"-test.run=^TestKilled$"}, status: 1, want: []string{
			`cannot pause node-2: node-2 was killed externally \(signal: killed\) +\[DIST-NODE-SIGNAL\]`,
			`cannot resume node-2: node-2 was killed externally \(signal: killed\) +\[DIST-NODE-SIGNAL\]`,
			`1 of 2 nodes are not healthy\n\s+node-2: dist: cannot ask node-2 whether it is healthy: node-2 was killed externally \(signal: killed\) +\[DIST-NODE-SIGNAL\]`,
			`\| .*node-2 serves on`, `!no diagnosis`, `!DIST-NODE-EXIT-UNNOTICED`}},
		{name: "network fault", args: []string{"-test.run=^TestNetworkFault$", "-test.count=2", "-test.v"}, status: 0, want: []string{`network faults by links`}},
		{name: "datagrams of programs", args: []string{"-test.run=^TestDatagrams$", "-test.count=3", "-test.v"}, status: 0, want: []string{`set to drop 100 % of packets`}},
		{name: "network fault while sharing", args: []string{"-test.run=SharedNetworkFault"}, status: 1, want: []string{`heal the network: the cluster is shared`}},
		{name: "fault while sharing", args: []string{"-test.run=SharedFault"}, status: 1,
			want: []string{`kill node-1: other tests may be using the node at the same time`}},
		{name: "failpoints", args: []string{"-test.run=^TestFailpoint(s|Schedule|Left|Gone|Errors|Percent)$", "-test.v"},
			want: []string{`failing-1 failpoint beforeSet set to 1\*off->panic in`, `(?s)FailpointLeft.*: started.*FailpointGone.*: reused`}},
		{name: "failpoints, namespaces", args: []string{"-test.run=^TestFailpoints$", "-test.v"}, env: "DIST_NETWORK_FAULTS=namespaces DIST_NETWORK_ADDRESSES=auto", want: []string{`network faults by namespaces`}},
		{name: "failpoints without effect", args: []string{"-test.run=^TestIneffective(Type|Schedule)$"}, status: 1, want: []string{
			`DIST-FAULT-INEFFECTIVE.\n +cause: +failpoint setError of node-1 did nothing: it takes a value of type string, and the terms return true`,
			`failpoint beforeSet was set in 2 rounds, but no node reached it`,
			`before the first round: set failpoint beforeSett of node-1: there is no such failpoint`}},
		{name: "failpoints, ports", args: []string{"-test.run=^TestFailpoint(Left|Gone|Errors)$"}, env: "DIST_NETWORK_ADDRESSES=ports"},
		{name: "crash in spite of a failpoint", args: []string{"-test.run=^TestFailpointCrash$"}, status: 1,
			want: []string{`DIST-NODE-EXIT-UNNOTICED`, `it panicked: a crash of its own`}},
		{name: "upgrades", args: []string{"-test.run=Upgrade[12]|UpgradeKept|UpgradeTakenBack", "-test.v"},
			want: []string{`node-2 restarted as kv2 in`, `(?s)Upgrade1.*(kv-\S+): started.*Upgrade2.*kv-\S+: reused`, `(?s)UpgradeKept1.*kept-\S+: started.*UpgradeKept2.*kept-\S+: reused`}},
		{name: "what cannot be upgraded", args: []string{"-test.run=UpgradeErrors"}, status: 1,
			want: []string{`restart node-1 as kv3: .*distributed\.toml has no \[program\.kv3\]; it has (\w+, )*broken, (\w+, )*kept, kv, kv2, (\w+, )*wider`,
				`restart node-1 as wider: program wider has the ports admin, for which a node of kv has no addresses`,
				`cannot restart node-1 as broken: `, `no-such-host\.invalid`, `restarted as what it was`, `kv again`, `the next test has kv`}},
		{name: "upgrade of a test binary", args: []string{"-test.run=UpgradeTests"}, status: 1,
			want: []string{`restart node-1 as kv: the node runs the test binary`}},
		{name: "groups", args: []string{"-test.run=^TestGroups$", "-test.count=2", "-test.v"},
			want: []string{`started kv-1 \(pid \d+\), kv-2 .*, worker-1 .*, worker-2 .*, proxy-1 `, `kv-2 ↔ worker-1 cut in`}},
		{name: "groups, namespaces", args: []string{"-test.run=^TestGroups$", "-test.v"}, env: "DIST_NETWORK_FAULTS=namespaces DIST_NETWORK_ADDRESSES=auto", want: []string{`network faults by namespaces`}},
		{name: "prepared", args: []string{"-test.run=^TestPrepared", "-test.v"}, want: []string{`(?s)Prepared1.*prepared-\S+: started.*Prepared2.*prepared-\S+: reused`}},
		{name: "unprepared", args: []string{"-test.run=^TestUnprepared$"}, env: "DIST_FALLBACK_RETRIES=0", status: 1,
			want: []string{`an init command of program unprepared failed +\[DIST-PROGRAM-INIT\]`, `command: ls no-such-file`, `No such file`}},
		{name: "group dies", args: []string{"-test.run=^TestGroupDies$"}, status: 1,
			want: []string{`DIST-NODE-EXIT-UNNOTICED`, `exit status 3`, `kv-2 \| .*asked to exit`}},
		{name: "group broken", args: []string{"-test.run=^TestGroupBroken$"}, env: "DIST_FALLBACK_RETRIES=0", status: 1,
			want: []string{`DIST-ADDR-RESOLVE`, `broken-[12]`, `no-such-host\.invalid`}},
		{name: "group unknown", args: []string{"-test.run=^TestGroupUnknown$"}, status: 1,
			want: []string{`program\.aware\.env\.AROUND, for proxy-1, names the group "kv", which the test does not have; its groups are proxy, workers`}},
		{name: "unknown port", args: []string{"-test.run=UnknownPort"}, status: 1,
			want: []string{`DIST-CONFIG-PORT`, `port "raft", and kv has kv`}},
		{name: "arguments of a test", args: []string{"-test.run=^(TestStarts|TestArgs)$", "-test.v"}, want: []string{`(?s)TestStarts.*kv-\S+: started.*TestArgs.*kv-\S+: started`}},
		{name: "no such port", args: []string{"-test.run=^TestNoPort$"}, status: 1,
			want: []string{`Node.Addr\("raft"\): program kv has no such port: add it to ports of \[program\.kv\] in distributed\.toml`}},
		{name: "inside a bubble", args: []string{"-test.run=^(TestBubble|TestFresh1)$", "-test.v"}, status: 1,
			want: []string{`cannot look at node-1: .*DIST-USE-SYNCTEST`, `PASS: TestFresh1`}},
		{name: "unreachable", args: []string{"-test.run=Attached$"}, env: "DIST_CLUSTER_START_TIMEOUT=100ms", status: 1,
			want: []string{`DIST-CLUSTER-UNREACHABLE`, `127\.0\.0\.1:1`}},
		{name: "attached, too small", args: []string{"-test.run=AttachedSmall"}, status: 1,
			want: []string{`DIST-CLUSTER-SIZE`, `the attached cluster outside has 2|3 nodes are needed, and it has 2`}},
		{name: "manual", args: []string{"-test.run=Starts"}, env: "DIST_CLUSTER_MODE=manual", status: 1,
			want: []string{`DIST-MODE-MANUAL`, `no cluster of kv with 3 nodes is up`}},
		{name: "off", args: []string{"-test.run=Starts|Attached", "-test.v"}, env: "DIST_CLUSTER_MODE=off",
			want: []string{`SKIP: TestStarts`, `SKIP: TestAttached`}},
		{name: "too large", args: []string{"-test.run=Starts"}, env: "DIST_CLUSTER_MAX_NODES=2", status: 1,
			want: []string{`DIST-SIZE-MAX-NODES`}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			if strings.Contains(test.env, "DIST_NETWORK_FAULTS=namespaces") {
				needNamespaces(t)
			}
			// Tests that share wait for each other, also with GOMAXPROCS=1.
			args := append([]string{"-test.parallel=2"}, test.args...)
			e2e.NewRun(t, e2e.Programs, test.env, args...).Check(t, test.status, test.want...)
		})
	}
}

// TestProgramFallbacks has a program fail for real at its first starts.
func TestProgramFallbacks(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, test := range []struct {
		name   string
		env    string
		flaky  string // starts that fail
		args   []string
		status int
		want   []string
	}{
		{name: "tried again", flaky: "2", args: []string{"-test.run=TestFlaky$", "-test.v"}, want: []string{
			`(?s)cluster flaky-.*(a start failed: .*\[DIST-ADDR-IN-USE\], retried after \d+ms.*){2}PASS: TestFlaky`}},
		{name: "too often", flaky: "9", args: []string{"-test.run=TestFlaky$"}, status: 1, want: []string{
			`DIST-ADDR-IN-USE`, `is one of the first 9 starts`, `instead: +tried 4 times, \d+ms, \d+ms, \d+m?s apart`}},
		{name: "not at all", flaky: "1", env: "DIST_FALLBACK_RETRIES=0", args: []string{"-test.run=TestFlaky$"}, status: 1, want: []string{
			`DIST-ADDR-IN-USE`, `!tried`}},
		{name: "skipped by the test", flaky: "9", env: "DIST_FALLBACK_RETRIES=1", args: []string{"-test.run=TestFlakyOptional", "-test.v"}, want: []string{
			`SKIP: TestFlakyOptional`, `tried 2 times, \d+ms apart; skipped, because the test is optional`}},
		{name: "skipped by the configuration", flaky: "9", env: "DIST_FALLBACK_RETRIES=1 DIST_FALLBACK_UNAVAILABLE=skip", args: []string{"-test.run=TestFlaky$", "-test.v"}, want: []string{
			`SKIP: TestFlaky`, `skipped, because DIST_FALLBACK_UNAVAILABLE=skip`}},
		{name: "not skipped in CI", flaky: "9", env: "DIST_FALLBACK_RETRIES=1 DIST_FALLBACK_UNAVAILABLE=skip CI=true", args: []string{"-test.run=TestFlaky$", "-test.v"}, status: 1, want: []string{
			`FAIL: TestFlaky`}},
		{name: "reduced", env: "DIST_CLUSTER_MAX_NODES=2", args: []string{"-test.run=TestReducible", "-test.v"}, want: []string{`2 of 3 nodes`}},
		{name: "not reduced", env: "DIST_CLUSTER_MAX_NODES=2 DIST_FALLBACK_REDUCE=false", args: []string{"-test.run=TestReducible"}, status: 1, want: []string{`DIST-SIZE-MAX-NODES`}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			e2e.NewRun(t, e2e.Programs, "PROGRAMS_FLAKY="+t.TempDir()+":"+test.flaky+" "+test.env, test.args...).Check(t, test.status, test.want...)
		})
	}
}

// TestProgramKilled shows that nothing is left of a program's nodes.
func TestProgramKilled(t *testing.T) {
	r := e2e.NewRun(t, e2e.Programs, "", "-test.run=Hang", "-test.v")
	r.Start(t)
	pids, fds := watch(t, r)
	r.Cmd.Process.Kill()
	allGone(t, pids, fds)
	r.Clean(t)
}

// TestAttach has tests use a cluster that somebody else runs.
func TestAttach(t *testing.T) {
	testenv.NeedExtended(t)
	bin, err := e2e.SharedCommand("testdata/programs/server").Path()
	if err != nil {
		t.Fatal(err)
	}
	var nodes []string
	for i := range 2 {
		server := exec.Command(bin, fmt.Sprintf("-name=node-%d", i+1), "-dir="+t.TempDir(), "-listen=127.0.0.1:0")
		stderr, err := server.StderrPipe()
		if err == nil {
			err = server.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		defer server.Wait()
		defer server.Process.Kill()
		line, err := bufio.NewReader(stderr).ReadString('\n')
		_, addr, ok := strings.Cut(strings.TrimSpace(line), " serves on ")
		if !ok {
			t.Fatalf("the server says %q, %v", line, err)
		}
		nodes = append(nodes, fmt.Sprintf(`{kv=%q}`, addr))
	}
	env := "DIST_ATTACH_OUTSIDE_NODES=[" + strings.Join(nodes, ",") + "]"
	e2e.NewRun(t, e2e.Programs, env, "-test.run=Attached$", "-test.v").Check(t, 0, `cluster outside: .*is already running`)
	e2e.NewRun(t, e2e.Programs, env+" DIST_CLUSTER_MODE=manual", "-test.run=Attached$").Check(t, 0)
	e2e.NewRun(t, e2e.Programs, env, "-test.run=AttachedFault").Check(t, 1, `kill node-1: the node belongs to the attached cluster outside`)
	e2e.NewRun(t, e2e.Programs, env, "-test.run=AttachedNoPort").Check(t, 1, `Cluster.Addrs\("raft"\): \[attach\.outside\] of distributed\.toml has no address for this port`)
}

func TestAddedFlagsReachAPrebuiltServer(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	bin, err := e2e.SharedCommand("testdata/programs/server").Path()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.Symlink(bin, filepath.Join(dir, "server")); err != nil {
		t.Fatal(err)
	}
	r := e2e.NewRun(t, e2e.Programs, "", "-test.run=^TestFlagsOfPrebuilt$", "-test.v")
	r.Cmd.Env = append(r.Cmd.Env, "PROGRAMS_BIN="+dir)
	r.Check(t, 0, `PASS: TestFlagsOfPrebuilt`)
}

// TestEditProgram shows that a program is an input of the tests that use it, and
// so is their directive.
func TestEditProgram(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "a module")
	if err := os.CopyFS(dir, os.DirFS(e2e.Programs.Dir())); err != nil {
		t.Fatal(err)
	}
	read := func(name ...string) string {
		t.Helper()
		b, err := os.ReadFile(filepath.Join(name...))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	// The cache does not trust what is as new as the run that has read it, so that
	// all here is of times long ago, and each text of a file of a time of its own.
	begin, texts := time.Now().Add(-time.Hour).Truncate(time.Second), make(map[string]int)
	write := func(name, text string) {
		t.Helper()
		if _, ok := texts[text]; !ok {
			texts[text] = len(texts)
		}
		when := begin.Add(time.Duration(texts[text]) * time.Minute)
		file := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(file, []byte(text), 0o666), os.Chtimes(file, when, when)); err != nil {
			t.Fatal(err)
		}
	}
	gomod, gosum, err := testenv.Module("example.com/programs", e2e.Root())
	if err != nil {
		t.Fatal(err)
	}
	write("go.mod", string(gomod))
	write("go.sum", string(gosum))
	tests, source := read(dir, "programs_test.go"), strings.Replace(read(dir, "server", "main.go"), "github.com/distkit/dist/testdata/programs", "example.com/programs", 1)
	if err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chtimes(path, begin, begin))
	}); err != nil {
		t.Fatal(err)
	}
	cache, tmp := t.TempDir(), t.TempDir()         // the same for all: variables are inputs, too
	binary := filepath.Join(t.TempDir(), "a.test") // which is linked again only where it changes
	test := func(status int, want ...string) {
		t.Helper()
		r := e2e.Prepare(t, "GOWORK=off DIST_FALLBACK_UNAVAILABLE=skip DIST_PROGRAM_KV_INPUTS=$GOFLAGS", exec.Command("go", "test", "-vet=off", "-o="+binary, "-run=Starts", "."))
		r.Cmd.Dir = dir
		r.Cmd.Env = append(r.Cmd.Env, "XDG_CACHE_HOME="+cache, "TMPDIR="+tmp)
		r.Cache, r.Tmp = cache, tmp
		r.Check(t, status, want...)
	}

	write("server/main.go", "package main\n\nbroken\n")
	test(1, `DIST-PROGRAM-BUILD`, `not skipped`)
	write("server/main.go", source)
	test(0, `^ok`, `!cached`)
	test(0, `\(cached\)`)

	write("server/main.go", strings.Replace(source, "Name: *name", `Name: *name + " the second"`, 1))
	test(1, `says it is node-1 the second`)
	write("server/main.go", source)
	test(0, `\(cached\)`) // as before: what follows is by the directive alone

	write("programs_test.go", strings.Replace(tests, "//dist:nodes=3 program=kv ports=kv\nfunc TestStarts(", "//dist:node=2\nfunc TestStarts(", 1))
	test(1, `DIST-BOOTSTRAP-STALE`, `says node=2, and the bootstrap`)
}
