package analyzer

import (
	"fmt"
	"strings"
)

// A Finding is what there is to say about one code, for documentation and for
// those who act on diagnostics.
type Finding struct {
	Code  Code
	Title string // a phrase, as a heading
	Text  string // why it matters and what to do, in Markdown
	Bad   string // an example
	Good  string // the same, put right
	Plan  bool   // leaves in doubt what the package's tests need: nothing should be generated
	Guess bool   // may be wrong about code that is right: reported only where its flag asks for it
}

// Entry is the finding as a section of the documentation, in Markdown.
func (f Finding) Entry() string {
	language := "go"
	if strings.HasPrefix(f.Bad, "$ ") {
		language = "console"
	}
	return fmt.Sprintf("### %s\n\n**%s.** %s\n\n```%s\n%s\n```\n\nInstead:\n\n```%[4]s\n%[6]s\n```\n", f.Code, f.Title, f.Text, language, f.Bad, f.Good)
}

// Lookup returns the finding whose code a diagnostic has for its category.
func Lookup(category string) (Finding, bool) {
	for _, f := range Findings {
		if string(f.Code) == category {
			return f, true
		}
	}
	return Finding{}, false
}

// Findings are all that the Analyzer may report, in the order of the
// documentation, docs/findings.md, which is written from here.
var Findings = []Finding{
	// The directive.
	{
		Code:  NearMiss,
		Title: "comment that looks like a directive and is none",
		Text: "Go knows a directive by its form: `//`, a tool's name, a colon and a word, all lower case and without spaces between. " +
			"It takes anything else for prose, and the test would run without what it needs.",
		Bad:  "// dist:nodes=3\nfunc TestLeader(t *testing.T) {",
		Good: "//dist:nodes=3\nfunc TestLeader(t *testing.T) {",
		Plan: true,
	},
	{
		Code:  UnknownWord,
		Title: "unknown word in a directive",
		Text:  "The words are `nodes=N`, `min=N`, `program=NAME`, `ports=NAME,NAME`, `late`, `group=NAME`, `reuse`, `shared`, `optional` and `timeout=DURATION`, all lower case. Where one of them is near, it is offered.",
		Bad:   "//dist:node=3",
		Good:  "//dist:nodes=3",
		Plan:  true,
	},
	{
		Code:  BadValue,
		Title: "word with a missing, malformed or impossible value",
		Text:  "Sizes are decimal numbers from 1 to 4096 without sign or leading zero, names are of letters, digits, `-` and `_`, timeouts are durations of Go above 0. No spaces around `=` or `,`; a trailing comment has one before its `//`.",
		Bad:   "//dist:nodes 3 ports=raft, http",
		Good:  "//dist:nodes=3 ports=raft,http",
		Plan:  true,
	},
	{
		Code:  RepeatedWord,
		Title: "word given twice in one directive",
		Text:  "Which of the two was meant nobody can know. The first is taken.",
		Bad:   "//dist:nodes=3 reuse nodes=5",
		Good:  "//dist:nodes=5 reuse",
		Plan:  true,
	},
	{
		Code:  MinOverNodes,
		Title: "min above nodes",
		Text:  "`min` is the smallest size at which the test still means something, `nodes` the size it asks for.",
		Bad:   "//dist:nodes=3 min=5",
		Good:  "//dist:nodes=5 min=3",
		Plan:  true,
	},
	{
		Code:  SecondDirective,
		Title: "second directive for one test or one package",
		Text:  "All words about one kind of node stand in one directive. Where a test has several kinds, each has a directive that names its group. A package has its default in one of its test files.",
		Bad:   "//dist:nodes=3\n//dist:ports=raft\nfunc TestLeader(t *testing.T) {",
		Good:  "//dist:nodes=3 ports=raft\nfunc TestLeader(t *testing.T) {",
		Plan:  true,
	},
	{
		Code:  Misplaced,
		Title: "directive where it means nothing",
		Text: "A directive belongs into the doc comment of a `TestXxx`, `BenchmarkXxx` or `FuzzXxx`, or above the package clause of a `_test.go` file, " +
			"where it is the default for all requirement calls of the package that name no size. A blank line after a comment separates it from the declaration below.",
		Bad:  "//dist:nodes=3\n\nfunc TestLeader(t *testing.T) {",
		Good: "//dist:nodes=3\nfunc TestLeader(t *testing.T) {",
		Plan: true,
	},
	{
		Code:  Unused,
		Title: "directive of a test that never calls dist.Require",
		Text: "The directive states what the test needs, `dist.Require` gets it. Without the call the test runs alone, and passes without having tested what it should. " +
			"Nothing is reported where the test hands its `t` on in a way that cannot be followed, such as to a function value or a testing suite, or runs subtests that come from elsewhere, such as from a table of the package.",
		Bad:  "//dist:nodes=3\nfunc TestLeader(t *testing.T) {\n\tc := newFakeCluster()",
		Good: "//dist:nodes=3\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t)",
	},
	{
		Code:  BadIgnore,
		Title: "ignore that silences nothing",
		Text:  "`//dist:ignore CODE reason` silences the finding CODE. Without a reason, or with a name that no finding has, it silences nothing. Where there is no such finding any more, the comment can go; nothing is reported while that check is switched off.",
		Bad:   "//dist:ignore unused\n//dist:nodes=3\nfunc TestLeader(t *testing.T) {",
		Good:  "//dist:ignore unused the plugin asks for the cluster\n//dist:nodes=3\nfunc TestLeader(t *testing.T) {",
	},

	// Directives and calls.
	{
		Code:  Disagree,
		Title: "directive and call that disagree",
		Text: "What both name must be the same. Only `nodes` may be less in the call: a directive is the upper bound of a size that the test computes. " +
			"The call may be in a helper, of another package too; the text then tells the way there.",
		Bad:  "//dist:nodes=3\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t, dist.Nodes(5))",
		Good: "//dist:nodes=5\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t)",
		Plan: true,
	},
	{
		Code:  LooseBound,
		Title: "directive that says more nodes than any call asks for",
		Text:  "All sizes the test asks for are constants, and all are below what its directive says: the test runs with fewer nodes than its first line tells.",
		Bad:   "//dist:nodes=5\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t, dist.Nodes(3))",
		Good:  "//dist:nodes=3\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t)",
		Guess: true,
	},
	{
		Code:  NoBound,
		Title: "size that is not constant, without a directive",
		Text: "What a test needs must be known before it runs, so that its cluster can be started early and kept within limits. " +
			"If the size is computed, or the options come from elsewhere, a directive on the test gives the upper bound.",
		Bad:  "func TestSizes(t *testing.T) {\n\tfor n := 1; n <= 5; n++ {\n\t\tt.Run(strconv.Itoa(n), func(t *testing.T) { dist.Require(t, dist.Nodes(n)) })",
		Good: "//dist:nodes=5\nfunc TestSizes(t *testing.T) {\n\tfor n := 1; n <= 5; n++ {\n\t\tt.Run(strconv.Itoa(n), func(t *testing.T) { dist.Require(t, dist.Nodes(n)) })",
		Plan: true,
	},
	{
		Code:  BadOption,
		Title: "option with an impossible value, or given twice",
		Text:  "The bounds are those of the directive's words.",
		Bad:   "dist.Require(t, dist.Nodes(0))",
		Good:  "dist.Require(t, dist.Nodes(1))",
		Plan:  true,
	},
	{
		Code:  BadRequirement,
		Title: "requirement that cannot be met",
		Text:  "Directive, call and package default are right one by one and make no sense together: a minimum above the size, or `shared` without a program. Nodes of the test binary are never shared.",
		Bad:   "dist.Require(t, dist.Nodes(3), dist.Shared())",
		Good:  "dist.Require(t, dist.Nodes(3), dist.Program(\"etcd\"), dist.Shared())",
		Plan:  true,
	},
	{
		Code:  NoSuchGroup,
		Title: "group that the test does not have",
		Text: "`Cluster.Group` panics then, and so does `Local.Group` on a node. Of several tests that call one helper, one with the group is enough. " +
			"Nothing is reported where others may call it, too: in what is exported, or called by an interface or in another build.",
		Bad:  "//dist:nodes=3 group=broker\n//dist:nodes=4 group=worker\nfunc TestQueue(t *testing.T) {\n\tbrokers := dist.Require(t).Group(\"brokre\")",
		Good: "//dist:nodes=3 group=broker\n//dist:nodes=4 group=worker\nfunc TestQueue(t *testing.T) {\n\tbrokers := dist.Require(t).Group(\"broker\")",
	},

	// Where requirement calls can be.
	{
		Code:  BeforeParallel,
		Title: "dist.Require before t.Parallel",
		Text:  "`t.Parallel` pauses the test until the serial ones are done. It would hold its cluster all that time, and where there is room for one cluster only, the next test would wait for it for ever.",
		Bad:   "c := dist.Require(t)\nt.Parallel()",
		Good:  "t.Parallel()\nc := dist.Require(t)",
	},
	{
		Code:  InFuzz,
		Title: "dist.Require inside f.Fuzz",
		Text:  "The function given to `f.Fuzz` runs for every input, many times a second. The cluster belongs to the fuzz target around it.",
		Bad:   "f.Fuzz(func(t *testing.T, in []byte) {\n\tc := dist.Require(t)",
		Good:  "c := dist.Require(f)\nf.Fuzz(func(t *testing.T, in []byte) {",
	},
	{
		Code:  InSynctest,
		Title: "cluster used inside synctest.Test",
		Text:  "`synctest.Test` runs a function by a fake clock, which stands still while a node works. A test that calls dist there fails with DIST-USE-SYNCTEST.",
		Bad:   "synctest.Test(t, func(t *testing.T) {\n\tc := dist.Require(t)",
		Good:  "c := dist.Require(t)\n// and what needs the fake clock in a test of its own",
	},
	{
		Code:  OutsideTrial,
		Title: "trial that uses the enclosing test or its cluster",
		Text: "Each trial of `explore.Run` has its own `*explore.T` and its own cluster. A failure that is reported to the enclosing test is neither saved nor shrunk, " +
			"and a cluster of that test is shared by all trials. Reported in function literals that are given to `explore.Run`; `Name`, `Log`, `Logf`, `Output` and `Deadline` are allowed.",
		Bad:  "explore.Run(t, func(trial *explore.T) {\n\tc := dist.Require(t)",
		Good: "explore.Run(t, func(t *explore.T) {\n\tc := dist.Require(t)",
	},
	{
		Code:  OutsideTest,
		Title: "dist.Require outside a test",
		Text:  "A lease ends with its test. `TestMain`, `init`, an example, the value of a package variable and a function that runs on a node have none. What several tests share is kept between them by itself: say `reuse`.",
		Bad:   "func TestMain(m *testing.M) {\n\tcluster = dist.Require(nil)",
		Good:  "func TestLeader(t *testing.T) {\n\tc := dist.Require(t, dist.Reuse())",
	},

	// Functions and values that go to nodes.
	{
		Code:  NotPlain,
		Title: "function that a node cannot look up",
		Text: "A node runs the same binary and finds the function by its place in it. A function literal or a method value has variables bound to it that exist in this process only; " +
			"an instance of a generic function for a type parameter, or for a type declared inside a function, has no name that generated code could use.",
		Bad:  "dist.Call(ctx, n, func(ctx context.Context, in int) (int, error) { return in + base, nil }, 1)",
		Good: "func add(ctx context.Context, in [2]int) (int, error) { return in[0] + in[1], nil }\n\ndist.Call(ctx, n, add, [2]int{1, base})",
	},
	{
		Code:  Unregistered,
		Title: "function of a helper package that is not registered",
		Text:  "distgen registers what test files name. A package that is no test itself registers its node functions in an init function, for all test binaries it becomes part of.",
		Bad:   "func Start(ctx context.Context, n *dist.Node) (string, error) {\n\treturn dist.Call(ctx, n, start, struct{}{})\n}",
		Good:  "func init() { dist.Register(start) }",
	},
	{
		Code:  LateRegister,
		Title: "dist.Register outside an init function",
		Text:  "A node runs the init functions of the binary and then waits for calls. It runs nothing else that could register a function, or an error.",
		Bad:   "func TestLeader(t *testing.T) {\n\tdist.Register(start)",
		Good:  "func init() { dist.Register(start) }",
	},
	{
		Code:  CannotCross,
		Title: "argument or result that cannot leave its process",
		Text: "Arguments and results cross by value, as CBOR. Channels, functions, locks, contexts, interfaces and complex numbers have no value that means anything to the other side. " +
			"A type with MarshalBinary and UnmarshalBinary, or the pair for text or CBOR, says itself how it crosses.",
		Bad:  "type Config struct {\n\tPeers []string\n\tDone  chan struct{}\n}",
		Good: "type Config struct {\n\tPeers []string\n}",
	},
	{
		Code:  LosesData,
		Title: "argument or result that arrives incomplete",
		Text:  "Only exported fields cross, and not those with the tag `cbor:\"-\"` or `json:\"-\"`. A type with MarshalBinary and UnmarshalBinary, or the pair for text or CBOR, says itself how it crosses; so does one that has them from an embedded field, such as a time.Time, and then what is beside that is lost. Of two fields that cross by the same name, one of them in an embedded struct or renamed by its tag, at most one arrives.",
		Bad:   "type Config struct {\n\tpeers []string\n}",
		Good:  "type Config struct {\n\tPeers []string\n}",
	},

	// What functions do on nodes.
	{
		Code:  OtherProcess,
		Title: "package variable that is meant to be in two processes",
		Text: "A node is a process of its own, with package variables of its own. What a test sets before the call a node does not see, and what a function sets on a node the test does not. Values cross as arguments and results. " +
			"Reported are variables that only tests set and test files' functions read on nodes, and such that are set on nodes only and read by the test itself.",
		Bad:   "var peers []string\n\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t)\n\tpeers = c.Addrs(\"raft\")\n\tdist.CallAll(t.Context(), c, start, struct{}{})",
		Good:  "func start(ctx context.Context, peers []string) (struct{}, error) { … }\n\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t)\n\tdist.CallAll(t.Context(), c, start, c.Addrs(\"raft\"))",
		Guess: true,
	},
	{
		Code:  TestOnNode,
		Title: "test used by a function on a node",
		Text:  "There is no test in a node's process: a package variable that holds one is nil there, unless the function sets it. `dist.T(ctx)` is a `testing.TB` for functions on nodes: what it is told, the test hears.",
		Bad:   "var tt testing.TB\n\nfunc start(ctx context.Context, dir string) (string, error) {\n\ttt.Log(\"starting\")",
		Good:  "func start(ctx context.Context, dir string) (string, error) {\n\tdist.T(ctx).Log(\"starting\")",
		Guess: true,
	},
	{
		Code:  Handmade,
		Title: "testing.T made by hand on a node",
		Text: "Package testing makes the `t` of a test. One that a function makes for itself belongs to no test: nobody hears what `assert` tells it, and after `require` the test knows only that the function has ended. `dist.T(ctx)` tells the test; a helper that wants a `*testing.T` can take a `testing.TB` instead. " +
			"Nothing is reported where the function takes the result of the assertion or asks `t.Failed()`, where a function of another package wants a `testing.TB`, which may be for more than to fail it, and in functions that the test's process may call, too.",
		Bad:  "func check(ctx context.Context, want int) (struct{}, error) {\n\tassert.Equal(&testing.T{}, want, cache.Len())",
		Good: "func check(ctx context.Context, want int) (struct{}, error) {\n\tassert.Equal(dist.T(ctx), want, cache.Len())",
	},

	// The generated files.
	{
		Code:  NoMain,
		Title: "TestMain that does not call dist.Main",
		Text:  "A node is the test binary run again. `dist.Main` decides which of the two this process is; without it every node would run the tests, and start nodes for them.",
		Bad:   "func TestMain(m *testing.M) { os.Exit(m.Run()) }",
		Good:  "func TestMain(m *testing.M) { os.Exit(dist.Main(m)) }",
	},
	{
		Code:  LateMain,
		Title: "TestMain with statements before dist.Main",
		Text:  "What comes before `dist.Main` runs in every node. `dist.Main` accepts anything with a `Run() int`, and calls it in the test process only: set-up and clean-up go there.",
		Bad:   "func TestMain(m *testing.M) {\n\tsetUp()\n\tos.Exit(dist.Main(m))\n}",
		Good: "type withSetUp struct{ *testing.M }\n\nfunc (m withSetUp) Run() int {\n\tsetUp()\n\tdefer cleanUp()\n\treturn m.M.Run()\n}\n\n" +
			"func TestMain(m *testing.M) { os.Exit(dist.Main(withSetUp{m})) }",
	},
	{
		Code:  NoBootstrap,
		Title: "tests that need clusters, and no generated bootstrap",
		Text:  "`dist_gen_test.go`, or `dist_gen_x_test.go` for the external test package, tells the test binary what its tests need and what its nodes can run. Commit it. `-dist.bootstrap=false` switches the check off.",
		Bad:   "$ ls\nraft.go  raft_test.go",
		Good:  "$ go tool distgen\n$ ls\ndist_gen_test.go  raft.go  raft_test.go",
	},
	{
		Code:  StaleBootstrap,
		Title: "generated bootstrap that is out of date",
		Text:  "Tests, directives or node functions have changed since. What the file says and what the source says are compared by a digest that does not depend on positions. Tests and functions behind a build constraint are compared one by one, in the builds that have them: give distvet and distgen the same -tags as go test.",
		Bad:   "$ go vet -vettool=\"$PWD/distvet\" ./raft\nraft/dist_gen_test.go:24:11: stale bootstrap: ...",
		Good:  "$ go generate ./raft",
	},
}
