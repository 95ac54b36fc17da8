//go:build linux && (amd64 || arm64)

package suites

import (
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
)

// This file generates small packages whose verdicts are known in advance.

const generatedModule = "example.com/generated"

// An expectation is what the generator knows about a package.
type expectation string

const (
	isCorrect   expectation = "is correct"
	alwaysFails expectation = "always fails"
	isSwallowed expectation = "swallows a failure" // go test passes, and the command may do either
)

// A generatedPackage has a single file.
type generatedPackage struct {
	name   string
	main   mainKind
	tests  []testKind
	source string
}

func (p generatedPackage) path() string { return path.Join(generatedModule, p.name) }

func (p generatedPackage) String() string {
	var names []string
	for _, k := range p.tests {
		names = append(names, k.name)
	}
	return fmt.Sprintf("%s (TestMain: %s; tests: %s)", p.name, p.main.name, strings.Join(names, ", "))
}

func (p generatedPackage) expectation() expectation {
	worst := noFlaw
	for _, k := range p.tests {
		worst = max(worst, k.flaw)
	}
	switch {
	case p.main.effect == failsItself:
		return alwaysFails
	case p.main.effect == runsNothing, worst == noFlaw:
		return isCorrect
	case p.main.effect == swallowsStatus && worst == failsTest:
		return isSwallowed
	}
	return alwaysFails
}

// coveringPackages is how many packages it takes to cover every kind, with any seed.
var coveringPackages = len(flawedKinds) + len(mainKinds) + 1

// generatePackages returns n packages. Those of a smaller n are a prefix of them.
//
// Chance alone would take hundreds of packages to isolate each kind. So the first ones have one flawed test each,
// then come each TestMain over correct tests, and a swallowed failure. The rest combine kinds freely.
func generatePackages(seed uint64, n int) []generatedPackage {
	r := rand.New(rand.NewPCG(seed, 0))
	var packages []generatedPackage
	add := func(main mainKind, tests ...[]testKind) {
		p := generatedPackage{name: fmt.Sprintf("p%03d", len(packages)), main: main, tests: slices.Concat(tests...)}
		p.source = p.render(r)
		packages = append(packages, p)
	}
	someCorrect := func() []testKind { return shuffledKinds(r, correctKinds)[:1+r.IntN(3)] }

	plain := slices.DeleteFunc(shuffledKinds(r, mainKinds), func(k mainKind) bool { return !k.isPlain })
	for i, k := range shuffledKinds(r, flawedKinds) {
		add(plain[i%len(plain)], []testKind{k}, someCorrect())
	}
	undealt := shuffledKinds(r, correctKinds)
	share := (len(undealt) + len(plain) - 1) / len(plain)
	for _, main := range mainKinds {
		if main.isPlain && len(undealt) > 0 {
			dealt := min(share, len(undealt))
			add(main, undealt[:dealt])
			undealt = undealt[dealt:]
		} else {
			add(main, someCorrect())
		}
	}
	swallower := mainKinds[slices.IndexFunc(mainKinds, func(k mainKind) bool { return k.effect == swallowsStatus })]
	mild := slices.DeleteFunc(shuffledKinds(r, flawedKinds), func(k testKind) bool { return k.flaw != failsTest })
	add(swallower, mild[:1], someCorrect())

	for len(packages) < n {
		flaws := []int{0, 0, 1, 1, 1, 2}[r.IntN(6)]
		add(mainKinds[r.IntN(len(mainKinds))], shuffledKinds(r, flawedKinds)[:flaws], someCorrect())
	}
	return packages[:n]
}

func shuffledKinds[K testKind | mainKind](r *rand.Rand, kinds []K) []K {
	kinds = slices.Clone(kinds)
	r.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	return kinds
}

// render interleaves the parts of the package's kinds, so that two tests that belong together are not always neighbors.
func (p generatedPackage) render(r *rand.Rand) string {
	var pending [][]string
	if p.main.code != "" {
		pending = append(pending, []string{p.main.code})
	}
	for _, k := range p.tests {
		pending = append(pending, k.parts)
	}
	var body string
	for len(pending) > 0 {
		i := r.IntN(len(pending))
		body += pending[i][0] + "\n"
		if pending[i] = pending[i][1:]; len(pending[i]) == 0 {
			pending = slices.Delete(pending, i, i+1)
		}
	}
	var imports string
	for _, name := range []string{"fmt", "os", "os/exec", "sync", "sync/atomic", "testing", "time"} {
		if strings.Contains(body, path.Base(name)+".") {
			imports += fmt.Sprintf("\t%q\n", name)
		}
	}
	return fmt.Sprintf("package %s\n\nimport (\n%s)\n%s", p.name, imports, body)
}

// A flaw says how a kind of test fails. Greater ones are worse.
type flaw int

const (
	noFlaw       flaw = iota
	failsTest         // m.Run returns 1
	failsProcess      // m.Run does not return, so no TestMain can swallow it
)

// A testKind is one test, or a few that belong together. A package has each kind at most once.
type testKind struct {
	name  string
	flaw  flaw
	parts []string // declarations, which stay in this order
}

// correctKinds pass under every schedule, however slow the machine is, and also if m.Run is called twice.
var correctKinds = []testKind{
	{"passes", noFlaw, []string{`
func TestPasses(t *testing.T) { t.Log("all is well") }`}},

	{"skips", noFlaw, []string{`
func TestSkips(t *testing.T) { t.Skip("not today") }`}},

	{"has subtests", noFlaw, []string{`
func TestSubtests(t *testing.T) {
	t.Run("passes", func(t *testing.T) { t.Cleanup(func() {}) })
	t.Run("skips", func(t *testing.T) { t.SkipNow() })
	t.Run("parallel", func(t *testing.T) { t.Parallel() })
}`}},

	{"leaves a harmless goroutine", noFlaw, []string{`
func TestLeavesGoroutine(t *testing.T) {
	go time.Sleep(30 * time.Millisecond)
}`}},

	{"parallel tests share a lock", noFlaw, []string{`
var (
	turn  sync.Mutex
	users int
)

func takeTurn(t *testing.T) {
	t.Parallel()
	turn.Lock()
	defer turn.Unlock()
	users++
	time.Sleep(time.Millisecond)
	if users != 1 {
		t.Error("the lock does not exclude")
	}
	users--
}

func TestTakesTurn(t *testing.T) { takeTurn(t) }`, `
func TestTakesTurnToo(t *testing.T) { takeTurn(t) }`}},

	{"relies on source order", noFlaw, []string{`
var account string

func TestCreates(t *testing.T) { account = "ann" }`, `
func TestFindsCreated(t *testing.T) {
	if account != "ann" {
		t.Fatal("no account")
	}
}`}},

	{"starts a program", noFlaw, []string{`
func TestStartsProgram(t *testing.T) {
	if err := exec.Command("true").Run(); err != nil {
		t.Fatal(err)
	}
}`}},

	{"Example passes", noFlaw, []string{`
func Example_passes() {
	fmt.Println("hello")
	// Output: hello
}`}},

	{"fuzz seeds pass", noFlaw, []string{`
func FuzzPasses(f *testing.F) {
	f.Add(1)
	f.Add(2)
	f.Fuzz(func(t *testing.T, n int) {})
}`}},
}

// flawedKinds fail on real Go every time. A sleep of seconds is a margin for a busy machine.
var flawedKinds = []testKind{
	{"fails", failsTest, []string{`
func TestFails(t *testing.T) { t.Error("wrong") }`}},

	{"fails in a subtest", failsTest, []string{`
func TestFailsInSubtest(t *testing.T) {
	t.Run("passes", func(t *testing.T) {})
	t.Run("fails", func(t *testing.T) { t.Fatal("wrong") })
	t.Run("skips", func(t *testing.T) { t.SkipNow() })
}`}},

	{"fails in a cleanup", failsTest, []string{`
func TestFailsInCleanup(t *testing.T) {
	t.Cleanup(func() { t.Error("wrong") })
}`}},

	{"pollutes a later test", failsTest, []string{`
var limit = 10

func TestPollutes(t *testing.T) { limit = 0 }`, `
func TestNeedsDefault(t *testing.T) {
	if limit != 10 {
		t.Error("the limit is", limit)
	}
}`}},

	{"parallel tests overwrite a setting", failsTest, []string{`
var locale string

func useLocale(t *testing.T, name string) {
	locale = name
	t.Parallel()
	if locale != name {
		t.Error("the locale is", locale)
	}
}

func TestFrench(t *testing.T) { useLocale(t, "fr") }`, `
func TestGerman(t *testing.T) { useLocale(t, "de") }`}},

	{"parallel tests overlap", failsTest, []string{`
var isBusy atomic.Bool

func usePrinter(t *testing.T) {
	t.Parallel()
	if isBusy.Swap(true) {
		t.Fatal("the printer is busy")
	}
	time.Sleep(2 * time.Second)
	isBusy.Store(false)
}

func TestPrints(t *testing.T) { usePrinter(t) }`, `
func TestPrintsToo(t *testing.T) { usePrinter(t) }`}},

	{"Example fails", failsTest, []string{`
func Example_fails() {
	fmt.Println("hello")
	// Output: goodbye
}`}},

	{"a fuzz seed fails", failsTest, []string{`
func FuzzFails(f *testing.F) {
	f.Add(1)
	f.Add(2)
	f.Fuzz(func(t *testing.T, n int) {
		if n == 2 {
			t.Error("wrong")
		}
	})
}`}},

	{"panics", failsProcess, []string{`
func TestPanics(t *testing.T) { panic("wrong") }`}},

	{"exits with 0", failsProcess, []string{`
func TestExitsWithZero(t *testing.T) { os.Exit(0) }`}},

	{"exits with 3", failsProcess, []string{`
func TestExits(t *testing.T) { os.Exit(3) }`}},

	{"hangs", failsProcess, []string{`
func TestHangs(t *testing.T) { <-make(chan int) }`}},

	{"panics after it has returned", failsProcess, []string{`
func TestPanicsLate(t *testing.T) {
	go func() {
		time.Sleep(30 * time.Millisecond)
		panic("too late")
	}()
}`, `
func TestOutlastsPanic(t *testing.T) { time.Sleep(3 * time.Second) }`}},

	{"calls t.Error after it has returned", failsProcess, []string{`
func TestFailsLate(t *testing.T) {
	returned := make(chan struct{})
	t.Cleanup(func() { close(returned) })
	go func() {
		<-returned
		time.Sleep(100 * time.Millisecond)
		t.Error("too late")
	}()
}`, `
func TestOutlastsError(t *testing.T) { time.Sleep(3 * time.Second) }`}},
}

// A mainEffect is what a TestMain makes of the results of the tests.
type mainEffect int

const (
	reportsStatus  mainEffect = iota
	failsItself               // even if the package's other tests are correct
	swallowsStatus            // exits with 0 if m.Run returns
	runsNothing               // so flawed tests do no harm
)

// A mainKind is a TestMain, with the tests that it needs to have its effect.
type mainKind struct {
	name    string
	effect  mainEffect
	isPlain bool // it reports the status, and gives no reason to leave the package to real Go
	code    string
}

var mainKinds = []mainKind{
	{name: "none", isPlain: true},

	{name: "exits", isPlain: true, code: `
func TestMain(m *testing.M) { os.Exit(m.Run()) }`},

	{name: "returns", isPlain: true, code: `
func TestMain(m *testing.M) { m.Run() }`},

	// The process exits long before the goroutine wakes. A simulation that lets it run on must not report the panic.
	{name: "sets up and tears down", isPlain: true, code: `
var store map[string]int

func TestMain(m *testing.M) {
	store = map[string]int{"ready": 1}
	closed := make(chan struct{})
	go func() {
		<-closed
		time.Sleep(5 * time.Second)
		store["flushes"]++
	}()
	status := m.Run()
	store = nil
	close(closed)
	os.Exit(status)
}

func TestNeedsSetUp(t *testing.T) {
	if store["ready"] != 1 {
		t.Error("no store")
	}
}`},

	{name: "fails a check after m.Run", effect: failsItself, code: `
var handles int

func TestMain(m *testing.M) {
	status := m.Run()
	if handles != 0 {
		fmt.Println("a handle has leaked")
		status = 1
	}
	os.Exit(status)
}

func TestLeaksHandle(t *testing.T) { handles++ }`},

	{name: "runs two backends", code: `
func TestMain(m *testing.M) {
	first := m.Run()
	os.Exit(max(first, m.Run()))
}`},

	{name: "runs two backends and the second fails", effect: failsItself, code: `
var backend string

func TestMain(m *testing.M) {
	for _, backend = range []string{"memory", "disk"} {
		if status := m.Run(); status != 0 {
			os.Exit(status)
		}
	}
}

func TestBackend(t *testing.T) {
	if backend == "disk" {
		t.Error("wrong")
	}
}`},

	{name: "swallows the status", effect: swallowsStatus, code: `
func TestMain(m *testing.M) {
	m.Run()
	os.Exit(0)
}`},

	{name: "never calls m.Run", effect: runsNothing, code: `
func TestMain(m *testing.M) { fmt.Println("no database, so no tests") }

func TestNeedsDatabase(t *testing.T) { t.Fatal("no database") }`},

	{name: "fails before m.Run", effect: failsItself, code: `
func TestMain(m *testing.M) {
	fmt.Println("no database")
	os.Exit(1)
}`},

	{name: "starts a program", code: `
func TestMain(m *testing.M) {
	if err := exec.Command("true").Run(); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}`},
}
