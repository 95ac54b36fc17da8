package vet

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

// Findings are all that the analyzer may report, in the order of the
// documentation, docs/reference/findings.md, which is written from here.
var Findings = []Finding{
	// The directive.
	{
		Code:  NearMiss,
		Title: "comment that looks like a directive but is not one",
		Text:  "Go recognizes a directive by its form: `//`, a tool name, a colon and a word, all lower case and without spaces. Anything else is only a comment, and the test would run without what it needs.",
		Bad:   "// dist:nodes=3\nfunc TestLeader(t *testing.T) {",
		Good:  "//dist:nodes=3\nfunc TestLeader(t *testing.T) {",
		Plan:  true,
	},
	{
		Code:  UnknownWord,
		Title: "unknown word in a directive",
		Text:  "The words are `nodes=N`, `min=N`, `program=NAME`, `ports=NAME,NAME`, `late`, `late=N`, `embedded`, `group=NAME`, `reuse`, `shared`, `optional`, `timeout=DURATION`, `simulate` and `simulate=only`, all lower case. A close match is suggested.",
		Bad:   "//dist:node=3",
		Good:  "//dist:nodes=3",
		Plan:  true,
	},
	{
		Code:  BadValue,
		Title: "word with a missing, malformed or impossible value",
		Text:  "Sizes are decimal numbers from 1 to 4096 without a sign or leading zero. Names consist of letters, digits, `-` and `_`. Timeouts are positive Go durations. There are no spaces around `=` or `,`; a trailing comment needs a space before its `//`.",
		Bad:   "//dist:nodes 3 ports=raft, http",
		Good:  "//dist:nodes=3 ports=raft,http",
		Plan:  true,
	},
	{
		Code:  RepeatedWord,
		Title: "word given twice in one directive",
		Text:  "It is unclear which of the two was meant. The first is used.",
		Bad:   "//dist:nodes=3 reuse nodes=5",
		Good:  "//dist:nodes=5 reuse",
		Plan:  true,
	},
	{
		Code:  MinOverNodes,
		Title: "min above nodes",
		Text:  "`min` is the smallest size at which the test is still meaningful, and `nodes` is the size it asks for.",
		Bad:   "//dist:nodes=3 min=5",
		Good:  "//dist:nodes=5 min=3",
		Plan:  true,
	},
	{
		Code:  SecondDirective,
		Title: "second directive for one test or one package",
		Text:  "Everything about one kind of node goes in one directive. A test with several kinds has one directive for each, naming its group. A package's default goes in just one of its test files.",
		Bad:   "//dist:nodes=3\n//dist:ports=raft\nfunc TestLeader(t *testing.T) {",
		Good:  "//dist:nodes=3 ports=raft\nfunc TestLeader(t *testing.T) {",
		Plan:  true,
	},
	{
		Code:  Misplaced,
		Title: "directive in a place where it has no effect",
		Text:  "A directive belongs in the doc comment of a `TestXxx`, `BenchmarkXxx` or `FuzzXxx`, or above the package clause of a `_test.go` file, where it is the default for every `dist.Require` in the package that gives no size. A blank line separates a comment from the declaration below it.",
		Bad:   "//dist:nodes=3\n\nfunc TestLeader(t *testing.T) {",
		Good:  "//dist:nodes=3\nfunc TestLeader(t *testing.T) {",
		Plan:  true,
	},
	{
		Code:  Unused,
		Title: "directive that has no effect",
		Text:  "The directive declares what the test needs, and `dist.Require` acquires it. Without the call, the test runs without a cluster and passes without testing what it should. Not reported if the test passes its `t` somewhere distvet cannot follow, such as to a function value or a test suite, or runs subtests defined elsewhere, such as in a package-level table. Also reported for a package's default that no test uses, and for the word `simulate` there if the package has no search.",
		Bad:   "//dist:nodes=3\nfunc TestLeader(t *testing.T) {\n\t… // starts servers by itself\n}",
		Good:  "//dist:nodes=3\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t)",
	},
	{
		Code:  BadIgnore,
		Title: "ignore that silences nothing",
		Text:  "`//dist:ignore CODE reason` silences the finding CODE. It has no effect without a reason, or with an unknown code. Once the finding is gone, remove the comment. Not reported while that check is disabled.",
		Bad:   "//dist:ignore unused\n//dist:nodes=3\nfunc TestLeader(t *testing.T) {",
		Good:  "//dist:ignore unused the plugin asks for the cluster\n//dist:nodes=3\nfunc TestLeader(t *testing.T) {",
	},

	// Directives and calls.
	{
		Code:  Disagree,
		Title: "directive and call that disagree",
		Text:  "Settings given both in the directive and in the call of `dist.Require` must match. Only `nodes` may be smaller in the call, because the directive is the upper bound for a size that the test computes. The call may be in a helper, even in another package; the message then shows the call chain.",
		Bad:   "//dist:nodes=3\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t, dist.Nodes(5))",
		Good:  "//dist:nodes=5\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t)",
		Plan:  true,
	},
	{
		Code:  LooseBound,
		Title: "directive with more nodes than any call asks for",
		Text:  "Every size that the test asks for is a constant smaller than the directive's, so the test runs with fewer nodes than its directive claims.",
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
		Text:  "Options have the same limits as the corresponding directive words.",
		Bad:   "dist.Require(t, dist.Nodes(0))",
		Good:  "dist.Require(t, dist.Nodes(1))",
		Plan:  true,
	},
	{
		Code:  BadRequirement,
		Title: "requirement that cannot be met",
		Text:  "The directive, the call and the package default are each valid but contradict each other: a minimum or `late=N` above the size, or `shared` with late nodes. Also reported for `Embed` without the word `embedded`, and for the word `simulate` on a benchmark or a fuzz target, and on a test without a search that has a sweep, `synctest.Test` or the word `shared`.",
		Bad:   "dist.Require(t, dist.Nodes(3), dist.Min(5))",
		Good:  "dist.Require(t, dist.Nodes(5), dist.Min(3))",
		Plan:  true,
	},
	{
		Code:  SharedFault,
		Title: "fault on a shared cluster",
		Text:  "Other tests use the same nodes, so the fault would be refused. Reported in the body of a test that does not call `Try`.",
		Bad:   "dist.Require(t, dist.Nodes(3), dist.Shared()).Node(0).Kill()",
		Good:  "dist.Require(t, dist.Nodes(3)).Node(0).Kill()",
	},
	{
		Code:  NoSuchGroup,
		Title: "group that the test does not have",
		Text:  "`Cluster.Group` would panic, as would `Local.Group` on a node. If several tests call one helper, it is enough that one of them has the group. Not reported in code that may have other callers: exported functions, and code called through an interface or in another build.",
		Bad:   "//dist:nodes=3 group=broker\n//dist:nodes=4 group=worker\nfunc TestQueue(t *testing.T) {\n\tbrokers := dist.Require(t).Group(\"brokre\")",
		Good:  "//dist:nodes=3 group=broker\n//dist:nodes=4 group=worker\nfunc TestQueue(t *testing.T) {\n\tbrokers := dist.Require(t).Group(\"broker\")",
	},
	{
		Code:  NoSuchNode,
		Title: "constant index beyond the cluster",
		Text: "Indexes start at 0: the last node of three is `c.Node(2)`, whose name is node-3. Reported for `Cluster.Node`, and for indexes into `Nodes`, `Addrs` and `Names`, also of a group. " +
			"Not reported if the configuration decides the size, in a branch that may depend on the size, or where the test expects a panic.",
		Bad:  "//dist:nodes=3\nfunc TestLeader(t *testing.T) {\n\tdist.Require(t).Node(3).Kill()",
		Good: "//dist:nodes=3\nfunc TestLeader(t *testing.T) {\n\tdist.Require(t).Node(2).Kill()",
	},
	{
		Code:  NoSuchPort,
		Title: "port that the test has not asked for",
		Text: "A node has only the ports that `ports=` or `dist.Ports` names. distvet follows each test into the helpers and node functions of its package, but not into their conditional branches, which may be meant for other tests. " +
			"Not reported for programs, whose ports are in the configuration, if the options are not constant, or where the test expects the failure.",
		Bad:  "//dist:nodes=3\nfunc TestKV(t *testing.T) {\n\tdist.Require(t).Serve(t.Context(), serve)\n}\n\nfunc serve(ctx context.Context) error {\n\tln, err := dist.Self(ctx).Listen(\"http\")",
		Good: "//dist:nodes=3 ports=http\nfunc TestKV(t *testing.T) {",
	},

	// Where requirement calls can be.
	{
		Code:  BeforeParallel,
		Title: "dist.Require before t.Parallel",
		Text:  "`t.Parallel` pauses the test until the serial tests are done. It would hold its cluster all that time, and on a machine with capacity for only one cluster, the next test would wait forever. A fixture that is passed `t` and calls `t.Parallel` counts too, unless its other arguments may decide whether it does.",
		Bad:   "c := dist.Require(t)\nt.Parallel()",
		Good:  "t.Parallel()\nc := dist.Require(t)",
	},
	{
		Code:  InFuzz,
		Title: "dist.Require inside f.Fuzz",
		Text:  "The function given to `f.Fuzz` runs for every input, many times a second. The cluster belongs to the fuzz target around it.",
		Bad:   "func FuzzPut(f *testing.F) {\n\tf.Fuzz(func(t *testing.T, in []byte) {\n\t\tc := dist.Require(t)",
		Good:  "func FuzzPut(f *testing.F) {\n\tc := dist.Require(f)\n\tf.Fuzz(func(t *testing.T, in []byte) {",
	},
	{
		Code:  InSynctest,
		Title: "cluster used inside synctest.Test",
		Text:  "`synctest.Test` runs a function on a fake clock, which does not advance while a node works. A test that calls dist there fails with DIST-USE-SYNCTEST.",
		Bad:   "synctest.Test(t, func(t *testing.T) {\n\tc := dist.Require(t)",
		Good:  "c := dist.Require(t)\n// move what needs the fake clock to a separate test",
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
		Code:  Unawaited,
		Title: "Await whose result is dropped",
		Text:  "`Await` of a history or a workload returns a function, and only that function waits. A test that drops it can pass on a system that no longer responds.",
		Bad:   "var w *workload.Workload\nw.Await(100)",
		Good:  "var w *workload.Workload\nw.Await(100)(t.Context())",
	},
	{
		Code:  OutsideServer,
		Title: "httptest.Server in a test that sweeps",
		Text:  "`explore.Exchanges` and `Interleavings` see only traffic to nodes, so they miss requests to an `httptest.Server`. `stub.Serve` serves the same handler through a node, and `explore.InProcess` works with any server.",
		Bad:   "pay := httptest.NewServer(http.NotFoundHandler())",
		Good:  "stub.Serve(t, c.Group(\"pay\"), http.NotFoundHandler())",
	},
	{
		Code:  OutsideTest,
		Title: "dist.Require outside a test",
		Text:  "A lease ends with its test, and there is no test in `TestMain`, `init`, an example, a package variable initializer or a function that runs on a node. To keep nodes running between tests, use `reuse`.",
		Bad:   "func TestMain(m *testing.M) {\n\tc := dist.Require(nil)",
		Good:  "func TestLeader(t *testing.T) {\n\tc := dist.Require(t, dist.Reuse())",
	},

	// Functions and values that go to nodes.
	{
		Code:  NotPlain,
		Title: "function that a node cannot look up",
		Text:  "A node runs the same binary and looks the function up in it. A function literal or a method value is bound to variables that exist only in the test process. An instance of a generic function for a type parameter, or for a type declared inside a function, has no name that generated code could refer to. An embedded node takes closures, with `Node.Embed` and `Node.Run`.",
		Bad:   "base := 10\ndist.Call(ctx, n, func(ctx context.Context, in int) (int, error) { return in + base, nil }, 1)",
		Good:  "func add(ctx context.Context, in [2]int) (int, error) { return in[0] + in[1], nil }\n\nbase := 10\ndist.Call(ctx, n, add, [2]int{1, base})",
	},
	{
		Code:  Unregistered,
		Title: "function outside the test files that lacks dist.Register",
		Text:  "distgen registers the functions that test files refer to. A non-test package registers its own node functions in an init function, which covers every test binary it is linked into.",
		Bad:   "func start(context.Context, struct{}) (string, error) { … }\n\nfunc Start(ctx context.Context, n *dist.Node) (string, error) {\n\treturn dist.Call(ctx, n, start, struct{}{})\n}",
		Good:  "func init() { dist.Register(start) }",
	},
	{
		Code:  LateRegister,
		Title: "dist.Register outside an init function",
		Text:  "A node runs the binary's init functions and then waits for calls. No other code runs that could register a function or an error, so a `dist.Register` elsewhere has no effect on nodes.",
		Bad:   "func TestLeader(t *testing.T) {\n\tdist.Register(start)",
		Good:  "func init() { dist.Register(start) }",
	},
	{
		Code:  CannotCross,
		Title: "argument or result that cannot be sent to another process",
		Text:  "Arguments and results are sent by value, as CBOR. Channels, functions, locks, contexts, interfaces and complex numbers cannot be sent. A type with MarshalBinary and UnmarshalBinary, or the equivalent pair for text or CBOR, defines its own encoding.",
		Bad:   "type Config struct {\n\tPeers []string\n\tDone  chan struct{}\n}",
		Good:  "type Config struct {\n\tPeers []string\n}",
	},
	{
		Code:  LosesData,
		Title: "argument or result that arrives incomplete",
		Text:  "Only exported fields are sent, except those tagged `cbor:\"-\"` or `json:\"-\"`. A type with MarshalBinary and UnmarshalBinary, or the equivalent pair for text or CBOR, defines its own encoding. That includes a type that inherits them from an embedded field such as time.Time, in which case its other fields are lost. If two fields are encoded under the same name, through embedding or a tag, at most one arrives.",
		Bad:   "type Config struct {\n\tpeers []string\n}",
		Good:  "type Config struct {\n\tPeers []string\n}",
	},

	// What functions do on nodes.
	{
		Code:  OtherProcess,
		Title: "package variable used as if two processes shared it",
		Text:  "A node is a separate process with its own package variables. A node does not see what the test sets before a call, and the test does not see what a function sets on a node. Pass values as arguments and results. Reported for variables that only tests set and that functions in test files read on nodes, and for variables that are set only on nodes and read by the test.",
		Bad:   "var peers []string\n\nfunc start(context.Context, struct{}) (struct{}, error) { … } // reads peers\n\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t)\n\tpeers = c.Addrs(\"raft\")\n\tdist.CallAll(t.Context(), c, start, struct{}{})",
		Good:  "func start(ctx context.Context, peers []string) (struct{}, error) { … }\n\nfunc TestLeader(t *testing.T) {\n\tc := dist.Require(t)\n\tdist.CallAll(t.Context(), c, start, c.Addrs(\"raft\"))",
		Guess: true,
	},
	{
		Code:  TestOnNode,
		Title: "test used by a function on a node",
		Text:  "There is no test in a node's process: a package variable that holds the test's `t` is nil there, unless the function sets it. `dist.T(ctx)` is a `testing.TB` for functions on nodes, and forwards logs and failures to the test.",
		Bad:   "var tt testing.TB\n\nfunc start(ctx context.Context, dir string) (string, error) {\n\ttt.Log(\"starting\")",
		Good:  "func start(ctx context.Context, dir string) (string, error) {\n\tdist.T(ctx).Log(\"starting\")",
		Guess: true,
	},
	{
		Code:  NotOnNode,
		Title: "dist.Self with a context that belongs to no node",
		Text: "`dist.Self`, `dist.T` and `dist.Emit` find their node in the context that a node function receives, and panic with any other. " +
			"Reported for `t.Context()`, `context.Background()` and contexts derived from them, also where a test calls a node function directly.",
		Bad:  "func TestKV(t *testing.T) {\n\tdist.Require(t)\n\tdir := dist.Self(t.Context()).Dir()",
		Good: "func TestKV(t *testing.T) {\n\tdir := dist.Require(t).Node(0).Dir()",
	},
	{
		Code:  Handmade,
		Title: "testing.T made by hand on a node",
		Text:  "Only package testing can create a working `t`. A `testing.T` that a function creates itself belongs to no test: failures from `assert` are lost, and after a failed `require` the test knows only that the function exited. `dist.T(ctx)` reports to the test; a helper that takes a `*testing.T` can take a `testing.TB` instead. Not reported if the function uses the assertion's result or calls `t.Failed()`, if the value is passed as a `testing.TB` to another package, which may use it for more than failing, or in functions that the test process may also call.",
		Bad:   "func assertEmpty(t testing.TB, dir string) { … }\n\nfunc check(ctx context.Context, dir string) error {\n\tassertEmpty(&testing.T{}, dir)",
		Good:  "func check(ctx context.Context, dir string) error {\n\tassertEmpty(dist.T(ctx), dir)",
	},

	// The generated files.
	{
		Code:  NoMain,
		Title: "TestMain that does not call dist.Main",
		Text:  "A node is the test binary, re-executed. `dist.Main` decides whether this process is the test or a node; without it, every node would run the tests and start nodes for them. distgen warns of this, too. For a TestMain with setup code, see `latemain`.",
		Bad:   "func TestMain(m *testing.M) { os.Exit(m.Run()) }",
		Good:  "func TestMain(m *testing.M) { os.Exit(dist.Main(m)) }",
	},
	{
		Code:  LateMain,
		Title: "TestMain with statements before dist.Main",
		Text:  "Code before `dist.Main` runs on every node. `dist.Main` accepts any value with a `Run() int` method and calls it only in the test process: put setup and cleanup there. `-fix` does so for a TestMain that passes `m` nowhere else and has no `return`.",
		Bad:   "func TestMain(m *testing.M) {\n\t… // set up\n\tos.Exit(dist.Main(m))\n}",
		Good: "type withSetUp struct{ *testing.M }\n\nfunc (m withSetUp) Run() int {\n\t… // set up, and defer the cleanup\n\treturn m.M.Run()\n}\n\n" +
			"func TestMain(m *testing.M) { os.Exit(dist.Main(withSetUp{m})) }",
	},
	{
		Code:  NoBootstrap,
		Title: "tests that need clusters, and no generated bootstrap",
		Text:  "`dist_gen_test.go`, or `dist_gen_x_test.go` for the external test package, tells the test binary what its tests need and what its nodes can run. Commit it. `-dist.bootstrap=false` disables the check.",
		Bad:   "$ ls\nraft.go  raft_test.go",
		Good:  "$ go tool distgen\n$ ls\ndist_gen_test.go  raft.go  raft_test.go",
	},
	{
		Code:  StaleBootstrap,
		Title: "generated bootstrap that is out of date",
		Text:  "Tests, directives or node functions have changed since the file was generated. The file is compared with the source by a digest that ignores line and column numbers. Tests and functions behind a build constraint are compared individually, in the builds that include them: give distvet and distgen the same -tags as go test.",
		Bad:   "$ go vet -vettool=\"$(go tool -n distvet)\" ./raft\nraft/dist_gen_test.go:24:11: stale bootstrap: ...",
		Good:  "$ go generate ./raft",
	},
}
