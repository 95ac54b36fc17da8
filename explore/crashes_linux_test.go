package explore_test

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/failure/finding"
	crashsweep "github.com/distkit/dist/internal/sweep/crash"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/testenv"
)

// A result is a testing.TB that captures the output of Crashes.
type result struct {
	testing.TB
	errors, logs []string
	findings     []finding.Finding
	deadline     time.Time
	logging      sync.Mutex // with -v, progress is logged from another goroutine
}

func (r *result) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
	r.findings = append(r.findings, finding.Classify(finding.Unknown, args...))
}
func (r *result) Logf(format string, args ...any) {
	r.logging.Lock()
	defer r.logging.Unlock()
	r.logs = append(r.logs, fmt.Sprintf(format, args...))
}
func (r *result) Deadline() (time.Time, bool) { return r.deadline, !r.deadline.IsZero() }
func (r *result) String() string              { return strings.Join(r.errors, "\n") }

// headline is the form that docs/reference/crashes.md promises.
var headline = regexp.MustCompile(`^explore: \S+ fails (?:even without a crash, and )?on \d+ states? at \d+ of \d+ crash points \(([^)]+)\): `)

// points returns the number of crash points at which a model found a failure.
func (r *result) points(model string) (n int) {
	for _, text := range r.errors {
		if m := headline.FindStringSubmatch(text); m != nil {
			for part := range strings.SplitSeq(m[1], ", ") {
				if points, ok := strings.CutPrefix(part, model+" "); ok {
					n += must(strconv.Atoi(points))
				}
			}
		}
	}
	return n
}

// want fails the test unless there is one error for each pattern, in this order.
func (r *result) want(patterns ...string) {
	r.Helper()
	if len(r.errors) != len(patterns) {
		r.Fatalf("%d errors, want %d:\n%s", len(r.errors), len(patterns), r)
	}
	for i, pattern := range patterns {
		if !regexp.MustCompile("(?s)" + pattern).MatchString(r.errors[i]) {
			r.TB.Errorf("error %d does not match %s:\n%s", i, pattern, r.errors[i])
		}
	}
}

func needDisks(t *testing.T) {
	t.Helper()
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
}

func nodeWith(t *testing.T, store string) *dist.Node {
	needDisks(t)
	n := dist.Require(t).Node(0)
	write(filepath.Join(n.Dir(), "store"), []byte(store))
	return n
}

func sweep(t *testing.T, store string) *result {
	r := &result{TB: t}
	explore.Crashes(r, nodeWith(t, store), fill, verify)
	return r
}

// appends returns a fill function that grows a log to n lines, one line at a time.
func appends(n int) func(context.Context, func(int)) {
	return func(_ context.Context, ack func(int)) {
		for i := range n {
			appendLine(i, os.O_SYNC)
			ack(i)
		}
	}
}

func lines() int {
	data, _ := os.ReadFile("log")
	return strings.Count(string(data), "\n")
}

const envChild = "EXPLORE_TEST_CHILD" // a directory in which verifiers leave their process ids

var misbehaving = []store{
	writesOnce("one byte", 1),
	writesOnce("a short write", 10),
	writesOnce("a long write", 600),
	{name: "symptoms", fill: appends(10), verify: func(ctx context.Context, _ []string) error {
		switch n := lines(); n {
		case 1, 2:
			return fmt.Errorf("%s/%d.log: bad checksum %#x of key %q", dist.Self(ctx).Dir(), n, n*0xabc, string(rune('a'+n)))
		case 3:
			_ = make([]int, n)[n]
		case 4:
			go func() { panic("in the background") }()
			select {}
		case 5:
			log.Fatal("cannot open")
		case 6:
			os.Exit(0)
		case 7:
			syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {}
		case 8:
			dist.T(ctx).Errorf("said by T")
		case 9:
			dist.Self(ctx).Cleanup(func() { panic("in Close") })
		}
		return nil
	}},
	{name: "fails early and late", fill: appends(3), verify: func(context.Context, []string) error {
		if _, err := os.Stat("log"); err != nil {
			return errors.New("no log")
		}
		if lines()%2 == 0 {
			return errors.New("corrupt")
		}
		return nil
	}},
	{name: "hangs", fill: appends(3), verify: func(context.Context, []string) error {
		for lines() == 1 {
			runtime.Gosched()
		}
		if lines() == 2 {
			select {}
		}
		return nil
	}},
	{name: "buffers", verify: logged, fill: func(_ context.Context, ack func(int)) {
		fmt.Fprintln(bufio.NewWriter(open("log", 0)), 1)
		ack(1)
	}},
	{name: "no Ack", fill: func(context.Context, func(int)) { appendLine(1, 0) }},
	{name: "no operation", fill: func(_ context.Context, ack func(int)) { ack(1) }},
	{name: "fill fails", fill: func(ctx context.Context, _ func(int)) { panic("full") }},
	{name: "changed from outside", fill: func(ctx context.Context, ack func(int)) {
		appends(1)(ctx, ack)
		check(dist.Self(ctx).Barrier(ctx, "written"))
		check(dist.Self(ctx).Barrier(ctx, "changed"))
	}},
	{name: "adds", fill: twice(func(int) { appendLine(lines()+1, os.O_SYNC) }), verify: func(_ context.Context, acked []string) error {
		if first, _ := os.ReadFile("first"); lines() < len(first)+len(acked) {
			return errors.New("lost")
		}
		return nil
	}},
	{name: "holds", fill: func(ctx context.Context, ack func(int)) {
		check(hold(ctx))
		write("pid", []byte(strconv.Itoa(os.Getpid())))
		appends(4)(ctx, ack)
	}, verify: func(ctx context.Context, acked []string) error {
		text, _ := os.ReadFile("pid")
		if pid, _ := strconv.Atoi(string(text)); pid > 0 && syscall.Kill(pid, 0) != syscall.ESRCH {
			return fmt.Errorf("process %d is alive", pid)
		}
		return cmp.Or(hold(ctx), logged(ctx, acked))
	}},
	{name: "asserts", fill: appends(3), verify: func(context.Context, []string) error {
		if lines() == 1 {
			write(os.Getenv(antithesis.Env), []byte(`{"antithesis_assert":{"assert_type":"always","hit":true,"message":"not one","location":{"file":"a.go"}}}`))
		}
		return nil
	}},
	{name: "stays", fill: appends(4), verify: func(context.Context, []string) error {
		if lines() == 4 {
			return nil
		}
		daemon := exec.Command("sleep", "600")
		daemon.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		check(daemon.Start())
		if dir := os.Getenv(envChild); dir != "" {
			write(filepath.Join(dir, fmt.Sprint(os.Getpid(), " ", daemon.Process.Pid)), nil)
		}
		select {}
	}},
}

// hold takes a socket and a lock outside the node's directory, until the process exits.
func hold(ctx context.Context) error {
	dir := dist.Self(ctx).Dir()
	socket := must(syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0))
	if err := syscall.Bind(socket, &syscall.SockaddrUnix{Name: fmt.Sprintf("@%x", sha256.Sum256([]byte(dir)))}); err != nil {
		return err
	}
	lock := must(syscall.Open(filepath.Join(os.Getenv(envChild), "lock"), syscall.O_CREAT|syscall.O_RDWR, 0o600))
	return syscall.Flock(lock, syscall.LOCK_EX|syscall.LOCK_NB)
}

// Neither the process that ran fill nor another verifier looks like a live owner of the store.
//
//dist:nodes=1
func TestCrashedProcessIsGone(t *testing.T) {
	testenv.NeedExtended(t)
	t.Setenv(envChild, t.TempDir())
	sweep(t, "holds").want()
}

//dist:nodes=1
func TestAssertionInVerify(t *testing.T) {
	t.Parallel()
	r := sweep(t, "asserts")
	r.want(`fails on \d states? .*the assertion always\("not one"\) failed.*for example at point`)
	if want := (finding.New(finding.Violation, "assertion: not one")); !reflect.DeepEqual(r.findings[0], want) {
		t.Errorf("got %v, want %v", r.findings[0], want)
	}
}

// breakAssertion writes what Antithesis' SDK would.
func breakAssertion(context.Context, struct{}) (struct{}, error) {
	line := `{"antithesis_assert":{"assert_type":"always","hit":true,"message":"3 are left","location":{"file":"a.go"}}}`
	return struct{}{}, os.WriteFile(os.Getenv(antithesis.Env), []byte(line), 0o600)
}

// A cleaner is a testing.TB whose cleanups run on demand.
type cleaner struct {
	result
	cleanups []func()
}

func (c *cleaner) Cleanup(f func()) { c.cleanups = append(c.cleanups, f) }

//dist:nodes=1
func TestAssertionOnNode(t *testing.T) {
	c := &cleaner{result: result{TB: t}}
	must(dist.Call(t.Context(), dist.Require(c).Node(0), breakAssertion, struct{}{}))
	for _, f := range slices.Backward(c.cleanups) {
		f()
	}
	if want := (finding.New(finding.Violation, "assertion: 3 are left")); len(c.findings) != 1 || c.findings[0].Kind != want.Kind || c.findings[0].Signature != want.Signature {
		t.Errorf("got %v, want %v", c.findings, want)
	}
}

//dist:nodes=1
func TestSymptoms(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	sweep(t, "symptoms").want(
		`on 2 states at .*1.log: bad checksum`,
		`on 1 state .*: panic: runtime error: index out of range.*crashes_linux_test.go`,
		`: exit status 2: panic: in the background`,
		`: exit status 1: [^\n]*cannot open`,
		`: exit status 0\n`,
		`: signal: killed\n`,
		`: crashes_linux_test.go:\d+: said by T\n`,
		`: a cleanup panicked: in Close`)
}

// A state with acknowledged writes comes first, both within a symptom and among symptoms.
//
//dist:nodes=1
func TestWorstStateFirst(t *testing.T) {
	t.Parallel()
	sweep(t, "fails early and late").want(`on 2 states .*: corrupt\nfor example at point \d+, after 2 Acks.*the files hold all`, `: no log\n.*after 0 Acks`)
}

//dist:nodes=1
func TestHangs(t *testing.T) {
	testenv.NeedExtended(t)
	crashsweep.Hurry(t, 500*time.Millisecond, time.Hour)
	sweep(t, "hangs").want(`on 2 states [^\n]*: hang: `)
}

//dist:nodes=1
func TestUnusable(t *testing.T) {
	testenv.NeedExtended(t)
	for store, want := range map[string]string{
		"buffers":      `fails even without a crash, and on 2 states .*Either verify is wrong`,
		"no Ack":       `^explore.Crashes: fill acknowledged nothing`,
		"no operation": `^explore.Crashes: fill made no file operation`,
		"fill fails":   `^explore.Crashes: fill failed without any crash: .*panic: full`,
	} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			sweep(t, store).want(want)
		})
	}
	t.Run("changed from outside", func(t *testing.T) {
		t.Parallel()
		n, c, r := nodeWith(t, "changed from outside"), dist.Require(t), &result{TB: t}
		check(c.Join("written", "changed"))
		go func() {
			c.Barrier(t.Context(), "written")
			write(filepath.Join(n.Dir(), "log"), nil)
			c.Barrier(t.Context(), "changed")
		}()
		explore.Crashes(r, n, fill, verify)
		r.want(`changed from outside the node .* do not explain log`)
	})
}

// TestReport checks the text of a failure, and that its command verifies only the failing state.
//
//dist:nodes=1
func TestReport(t *testing.T) {
	if filepath.IsAbs(os.Getenv("DIST_CRASH")) { // this is the replay below, whose failure has to reach the exit status
		explore.Crashes(t, nodeWith(t, "renames before it syncs"), fill, verify)
		return
	}
	r := sweep(t, "renames before it syncs")
	r.want(`^explore: explore_test.verify fails on \d states? at 1 of 11 crash points \(names 1(, reorder 1)?\): /.*/state is damaged or stale: 0 bytes after 1 writes
for example at point 9, after 1 Ack, in model names: a power failure that keeps all directory entries but no unsynced data
     1  create new
     2  write 600 bytes to new at 0
     3  rename new to state
     4  sync state
        Ack "1"
     5  create new
     6  write 600 bytes to new at 0
     7  rename new to state
  ----  crash
     8  sync state
lost 600 bytes of state
kept: +[^\n]*/dir
replay: DIST_CRASH=[^\n]* go test -v[^\n]* -run '\^TestReport\$' github.com/distkit/dist/explore$`)
	kept := regexp.MustCompile(`DIST_CRASH='?(.*?)'? go test`).FindStringSubmatch(r.String())[1]
	if data, err := os.ReadFile(filepath.Join(kept, "dir", "state")); err != nil || len(data) > 0 {
		t.Errorf("the kept state has %q, %v", data, err)
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestReport$")
	cmd.Env = append(os.Environ(), "DIST_CRASH="+kept, "DIST_ARTIFACTS_DIR="+t.TempDir())
	out, err := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != exitFail {
		t.Errorf("the exit status of the replay is %d (%v), want %d", got, err, exitFail)
	}
	if !regexp.MustCompile(`fails on the kept state, with 1 Ack: .* 0 bytes after 1 writes\s+note: .* unset DIST_CRASH`).Match(out) {
		t.Errorf("the replay says:\n%s", out)
	}
	t.Setenv("DIST_CRASH", t.TempDir())
	sweep(t, "appends with O_SYNC").want(`DIST_CRASH does not name a kept crash state`)
}

// Files from an earlier call count as durable, synced or not, and afterwards the node keeps the
// files that fill left.
//
//dist:nodes=1
func TestInitialState(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	n := nodeWith(t, "appends without fsync")
	must(dist.Call(t.Context(), n, fill, struct{}{})) // in which Ack does nothing
	write(filepath.Join(n.Dir(), "store"), []byte("adds"))
	for _, before := range []int{2, 4} {
		write(filepath.Join(n.Dir(), "first"), make([]byte, before))
		explore.Crashes(t, n, fill, verify)
	}
	if got := string(must(n.ReadFile(t.Context(), "log"))); got != "1\n2\n3\n4\n5\n6\n" {
		t.Errorf("the node has %q", got)
	}
}

//dist:nodes=1
func TestTimeout(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	n := nodeWith(t, "stays")
	r := &result{TB: t, deadline: time.Now().Add(2 * time.Second)}
	explore.Crashes(r, n, fill, verify)
	r.want(`^explore.Crashes: .*-timeout is about to expire`)
}

// child returns the command that runs some of these tests in a directory of their own.
func child(t *testing.T, run string) (cmd *exec.Cmd, dir string) {
	needDisks(t)
	dir = must(os.MkdirTemp("", "with spaces")) // only the current user can access t.TempDir
	t.Cleanup(func() { os.RemoveAll(dir) })
	cmd = exec.Command(must(os.Executable()), "-test.run="+run)
	cmd.Env = append(os.Environ(), "TMPDIR="+dir, "HOME="+dir, "XDG_CACHE_HOME=", "DIST_ARTIFACTS_DIR=", "GOCOVERDIR="+dir)
	return cmd, dir
}

//dist:nodes=1
func TestVictim(t *testing.T) {
	if os.Getenv(envChild) == "" {
		t.Skip("run by TestKilled")
	}
	crashsweep.Hurry(t, time.Hour, 10*time.Millisecond)
	sweep(t, "stays")
}

// A sweep shows its progress, uses all cores, and leaves nothing if it is killed.
func TestKilled(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const cores = 2
	cmd, dir := child(t, "^TestVictim$")
	marks := t.TempDir()
	cmd.Env = append(cmd.Env, envChild+"="+marks, fmt.Sprint("GOMAXPROCS=", cores))
	stderr := bufio.NewScanner(must(cmd.StderrPipe()))
	check(cmd.Start())
	defer cmd.Process.Kill()
	shown := regexp.MustCompile(`^explore: TestVictim: 1 of \d+ states verified, 0 failed; about `)
	var verifiers []os.DirEntry
	for progress := ""; len(verifiers) < 2*cores || !shown.MatchString(progress); {
		if !stderr.Scan() {
			t.Fatalf("the sweep has ended after %q", progress)
		}
		progress, verifiers = stderr.Text(), must(os.ReadDir(marks))
	}
	cmd.Process.Kill()
	cmd.Wait()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		for _, v := range verifiers {
			for pid := range strings.FieldsSeq(v.Name()) {
				if p, ok := host.Stat(must(strconv.Atoi(pid))); ok && !p.Zombie() {
					t.Errorf("process %s (%s) is left", pid, p.Comm)
				}
			}
		}
		if left := must(filepath.Glob(dir + "/dist-*")); left != nil {
			t.Errorf("%s is left", left)
		}
	})
}

func TestOrdinaryUser(t *testing.T) {
	t.Parallel()
	cmd, dir := child(t, "^TestStores$/(all_kinds|sync_a_mapping)")
	cmd.Env = append(cmd.Env, "DISTKIT_TEST_EXTENDED=1") // for these two rows of TestStores
	if os.Geteuid() == 0 {
		const nobody = 65534
		binary := must(os.ReadFile(cmd.Path))
		cmd.Path, cmd.Dir = filepath.Join(dir, "explore.test"), dir
		syscall.ForkLock.Lock() // a child with the file open for writing would keep it from being executed
		check(os.WriteFile(cmd.Path, binary, 0o755))
		syscall.ForkLock.Unlock()
		check(os.WriteFile(filepath.Join(dir, "distributed.toml"), nil, 0o644))
		check(os.Chown(dir, nobody, nobody))
		cmd.Env = append(cmd.Env, "DIST_CONFIG="+filepath.Join(dir, "distributed.toml"))
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	cmd.Args = append(cmd.Args, "-test.v")
	out, err := cmd.CombinedOutput()
	if strings.Contains(string(out), "--- SKIP") {
		t.Skipf("%s", out)
	}
	if err != nil || strings.Count(string(out), "--- PASS") != 3 {
		t.Fatalf("%v\n%s", err, out)
	}
}

// create writes a header of several sectors at once, as bbolt does.
func create(ctx context.Context, _ struct{}) (struct{}, error) {
	name := filepath.Join(dist.Self(ctx).Dir(), "db")
	write(name, value(1, 2048))
	fsync(name)
	explore.Ack(ctx, "created")
	return struct{}{}, nil
}

func wholeHeader(ctx context.Context, acked []string) (struct{}, error) {
	if data, _ := os.ReadFile(filepath.Join(dist.Self(ctx).Dir(), "db")); len(data)%2048 != 0 || len(data) < len(acked) {
		return struct{}{}, errors.New("short header")
	}
	return struct{}{}, nil
}

//dist:nodes=2
func TestTornAtCreation(t *testing.T) {
	testenv.NeedExtended(t)
	needDisks(t)
	c := dist.Require(t)
	empty := &result{TB: t}
	explore.Crashes(empty, c.Node(0), create, wholeHeader)
	if logs := strings.Join(empty.logs, "\n"); len(empty.errors) > 0 || !strings.Contains(logs, "short header\nThis does not fail the test") {
		t.Errorf("in an empty directory: errors %q, log:\n%s", empty.errors, logs)
	}
	write(filepath.Join(c.Node(1).Dir(), "data"), nil)
	used := &result{TB: t}
	explore.Crashes(used, c.Node(1), create, wholeHeader)
	if used.points("torn") != 1 {
		t.Errorf("beside other data: errors %q", used.errors)
	}
}
