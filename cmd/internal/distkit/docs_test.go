package distkit

import (
	"bytes"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

var update = flag.Bool("update", false, "rewrite docs/reference/commands.md from the help of the commands")

// TestDocs compares docs/reference/commands.md with the help texts that it consists of.
func TestDocs(t *testing.T) {
	file := filepath.Join("..", "..", "..", "docs", "reference", "commands.md")
	want := docs(t)
	if *update {
		if err := os.WriteFile(file, want, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Error("docs/reference/commands.md is not what the help texts say: go test ./cmd/internal/distkit -run TestDocs -update")
	}
}

const preamble = `<!-- Generated from the help texts of the commands. DO NOT EDIT: go test ./cmd/internal/distkit -run TestDocs -update -->

# Commands

Plain ` + "`go test`" + ` needs none of these commands. dist is not published yet: the [README](../../README.md#use-it-in-your-module) shows how to add them to your module from a checkout.
To put ` + "`distkit`" + ` on your PATH, run ` + "`go install ./cmd/distkit`" + ` in the checkout.

Flags can appear anywhere on the command line. The exit status is 0 on success, 1 if tests or checks failed, 2 for errors in usage or environment.
All distkit commands below except ` + "`search`, `merge`, `preset`, `completion` and `help` take `-json`" + `, and then print JSON on standard output. Field names are stable, fields may be added, and empty fields are omitted.

`

// formats describes the output of commands for other programs.
var formats = map[string]string{
	"simulate": "[The reference](simulation.md#simulated-tests) has the outcomes, the known failures and the cache. With `-json`, standard output has the events of `go test -json`, and the last of them also has the field `summary`. " +
		"Standard error has the progress, and ends with an object that has only that field, unless it is a pipe: gotestsum would count those lines as errors. " +
		"The summary has the counts `simulated`, `trials`, `together` (shared trials), `cached`, `real` (only on real Go), `real_subtests`, `left_out` (run nowhere), `skipped`, `failed` and `unfinished`; `interrupted`; `unsupported` (why nothing is simulated); `diverged`; `not_built`, a list of packages; " +
		"and `failures`, `known`, `absent` (known failures that have not occurred), `stuck`, `not_simulated`, `notes` and `costly`, " +
		"lists of `text`, `details`, `message` (of a failure on real Go), `command`, `file`, `line`, `delay` (in seconds) and `tests` (`package`, `test`, `seed`). On GitHub Actions, failures are also annotations, and the summary is on the page of the job.",
	"test": `One line on standard error summarizes the run:

    dist: 4 tests on clusters: 12 nodes started, 3 reused, 0 replaced, ready in 0.4ms (p50), 9.8ms (p95); cached: example.com/shop/cart

"Replaced" nodes were not clean enough to reuse. "Cached" packages did not run, because go test reused their results. "Ended early" are packages whose test binary crashed or timed out.

With ` + "`-json`" + ` the line is an object: ` + "`summary`" + ` with ` + "`packages`, `tests`, `started`, `reused`, `replaced`, `ready_p50_ms`, `ready_p95_ms`" + `; ` + "`skipped`" + ` and
` + "`failed`" + `, lists of ` + "`reason`, `code`, `tests`" + `; ` + "`cached`, `unfinished`, `unknown`" + ` (cached or not built), lists of packages; the counts ` + "`simulated`" + ` (tests), ` + "`retried`" + ` (starts), ` + "`reduced`" + ` (clusters smaller than requested),
` + "`waited`" + ` (tests, for capacity on this machine) and ` + "`overcommit`" + ` (clusters over that capacity); ` + "`gaps`, `lost_coverage` and `idle_faults`" + `, each a list of ` + "`package`, `test`, `text`" + `; ` + "`failures`" + ` (tests that had a cluster), a list of ` + "`package`, `test`, `at`, `text`" + `; ` + "`findings`" + `, a list of ` + "`at`, `text`" + `; ` + "`artifacts`" + `, a list of
` + "`package`, `dir`" + `; and ` + "`unbuilt`" + ` if packages that may need clusters do not compile.

With an ` + "`-overlay`" + ` of your own, distkit cannot generate a missing bootstrap for the run. It says so; run ` + "`distgen ./...`" + ` first. If distkit is killed, go test and its nodes exit too (on
Linux); ` + "`distkit clean`" + ` removes the temporary directory that is left.`,
	"plan": `JSON: ` + "`limit`" + ` (` + "`nodes`, `source`" + `), ` + "`ci`" + ` (the service that was detected) or ` + "`ci_limit`" + ` (the limit that would apply in CI), and ` + "`tests`" + `, each with ` + "`package`, `test`, `nodes`, `min`, `program`, `ports`, `groups` (`name`, `nodes`, `min`, `program`, `ports`), `reuse`, `shared`, `optional`, `timeout`, `simulate`, `why`, `at`, `decision`" + `
(` + "`action`, `rule`, `nodes`, `reason`, `code`" + `) and, if the decision would differ in CI, ` + "`under_ci`" + ` in the form of ` + "`decision`" + `.
With ` + "`-config`" + `: ` + "`file`, `ci`, `max_nodes`, `start_timeout`, `stop_timeout`, `unavailable`" + ` with their effective values, and ` + "`settings`" + `, each with ` + "`key`, `value`, `source`, `env`" + ` (the variable that overrides the key).`,
	"down": `JSON: an array of ` + "`cluster`" + ` and, if a cluster was not stopped, ` + "`refused`" + ` (the reason).`,
	"ps": `JSON: ` + "`clusters`" + `, each with ` + "`id`, `program`, `build`, `started`, `owner` (`kind`, `pid`, `started`, `kept`), `leases` (`who`, `since`, `shared`), `waiting`, `nodes` (`name`, `addr` by port, `dir`, `log`, `pid`, `up`, `paused`, `failpoints`, `reason`)" + `;
and ` + "`tests`" + `, each with ` + "`name`" + ` (the package), ` + "`pid`, `test`, `nodes`, `spare` (idle nodes), `wants` (nodes that it waits for), `since`" + `. ` + "`distkit up -json`" + ` prints one cluster in the same form.`,
	"logs": `JSON: one object per line, with ` + "`cluster`, `node`, `line`" + `.`,
	"dump": `JSON: ` + "`nodes`" + `, each with ` + "`package`, `test`, `cluster`, `program`, `node`" + ` (absent for the test process), ` + "`pid`, `doing`" + ` (lines that say what the node is doing), ` + "`stacks`" + ` or the ` + "`file`" + ` that was written, and ` + "`error`" + `.`,
	"check": "[The format of a saved history](history-format.md) also says how Jepsen's files are read.\n\n" +
		"JSON: `verdict`, `workload`, `model`, `checked` (how much), `reason` (if unknown) and `anomalies`, each with `name`, `summary`, `count` and the `operations` that prove it:\n" +
		"`index` (from 0, in the order of the file), `line` (in Jepsen's files), `client`, `node`, `outcome`, `call` and `return` (nanoseconds), `text`, and `why` it precedes the next one.",
	"doctor": `JSON: ` + "`ok`" + ` and ` + "`checks`" + `, each with ` + "`name`, `status`" + ` (` + "`ok`, `info`, `warn`, `fail`" + `), ` + "`text`, `details`" + ` and, for ` + "`fail`" + `, a [diagnosis](diagnoses.md).
Only ` + "`fail`" + ` means that tests cannot run clusters.`,
	"clean":   `JSON: ` + "`removed`" + ` and ` + "`failed`" + `, lists of ` + "`kind`" + ` (` + "`run`, `test`, `owner`, `build`, `container`" + `), ` + "`path`, `processes`, `error`" + `.`,
	"version": `JSON: ` + "`version`, `revision`, `modified`, `go`, `os`, `arch`" + `.`,
}

func docs(t *testing.T) []byte {
	t.Helper()
	var b bytes.Buffer
	b.WriteString(preamble)
	for _, c := range commands {
		fmt.Fprintf(&b, "## distkit %s\n\n```\n%s```\n\n", c.name, c.long)
		if text := formats[c.name]; text != "" {
			fmt.Fprintf(&b, "%s\n\n", text)
		}
	}
	fmt.Fprintf(&b, "## distgen\n\n```\n%s```\n\nFor distvet, see [its findings](findings.md).\n", usageOfDistgen(t))
	return b.Bytes()
}

// usageOfDistgen reads the text from the source of that command.
func usageOfDistgen(t *testing.T) (text string) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), filepath.Join("..", "..", "distgen", "main.go"), nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if v, ok := n.(*ast.ValueSpec); ok && v.Names[0].Name == "usage" {
			text, err = strconv.Unquote(v.Values[0].(*ast.BasicLit).Value)
		}
		return true
	})
	if text == "" || err != nil {
		t.Fatalf("distgen has no usage: %v", err)
	}
	return text
}
