package diagnostics

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite docs/reference/diagnoses.md from the table")

// TestDocs compares docs/reference/diagnoses.md with the table it is drawn from.
func TestDocs(t *testing.T) {
	file := filepath.Join("..", "..", "docs", "reference", "diagnoses.md")
	want := docs()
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
		t.Errorf("docs/reference/diagnoses.md is not what the table says: go test ./runtime/diagnostics -run TestDocs -update")
	}
}

const preamble = `<!-- Generated from runtime/diagnostics/table.go. DO NOT EDIT: go test ./runtime/diagnostics -run TestDocs -update -->

# Diagnoses

When a test cannot get a cluster, or loses a node, dist prints one message. It says what dist could not do, the code of the
diagnosis, the cause, the evidence, what to do, and any fallback that dist used.

` + "```" + `
%s
` + "```" + `

If several nodes fail for the same cause, there is one message for all of them. If one cause stops many tests of a package,
only the first test prints the full message. The others print the code, the cause and the name of the first test.
[When a test fails](../when-it-fails.md) describes the rest of the output, and which files are kept, and where.

This page lists every diagnosis by its code. Words in capitals in a cause or a remedy (FILE, ADDRESS, …) are placeholders: the message has the real values, except for those that you choose.
The cause may also be the underlying error or panic, quoted as it is. A remedy for one operating system is shown only on that system.

In JSON (in reports, and in the output of commands with ` + "`-json`" + `) a diagnosis is an object with these fields. They are stable:

| field | |
|---|---|
| ` + "`code`" + ` | as below |
| ` + "`title`" + ` | the heading of its section below |
| ` + "`problem`" + ` | what dist could not do |
| ` + "`cause`" + ` | why, as far as the evidence shows |
| ` + "`evidence`" + ` | what dist measured: strings, one fact each; lines of a node's log begin with ` + "`| `" + ` |
| ` + "`remedies`" + ` | what to do, most likely first: strings |
| ` + "`phase`" + ` | the cluster's lifecycle phase: ` + "`configuration`, `bootstrap`, `limits`, `prepare`, `exec`, `handshake`, `call`, `stop`" + ` |
| ` + "`fallback`" + ` | what dist did instead, if it did anything |
| ` + "`retry`" + ` | whether the failure is transient |
| ` + "`retry_after`" + `, ` + "`retry_after_ns`" + ` | when a retry makes sense: as text (` + "`100ms`" + `) and in nanoseconds; absent if it does not |
| ` + "`reduce`" + ` | whether a smaller cluster might succeed |
| ` + "`skip`" + ` | whether dist skips the test because nothing went wrong |
| ` + "`error`" + ` | the underlying error |
| ` + "`more`" + ` | the section below |

| code | |
|---|---|
`

// escape keeps angle brackets and emphasis marks from being read as Markdown.
var escape = strings.NewReplacer("<", "&lt;", "*", `\*`, "_", `\_`).Replace

// docs draws the documentation from the table.
func docs() []byte {
	var b bytes.Buffer
	example := Diagnose(Failure{
		Phase: PhaseHandshake, Op: "start 3 nodes for TestLeader", Node: "node-2",
		Exit: &Exit{Code: 2}, Elapsed: 4e6, OS: "linux",
		Log: []string{"panic: runtime error: index out of range [5] with length 0", "", "goroutine 1 [running]:", "example.com/raft.init.0()", "\t/src/raft/config_test.go:17 +0x18"},
	})
	fmt.Fprintf(&b, preamble, example.Error())
	for _, r := range table() {
		fmt.Fprintf(&b, "| [%s](#%s) | %s |\n", r.code, strings.ToLower(string(r.code)), r.title)
	}
	for _, r := range table() {
		b.WriteString("\n" + section(*r))
	}
	return b.Bytes()
}

// labels rename the facts whose names in the templates would tell a reader nothing.
var labels = map[string]string{
	"allowed":       "node-limit",
	"asked":         "node-count",
	"blocked":       "blocked-call",
	"crash":         "crash-message",
	"doing":         "blocked-call",
	"elapsed":       "duration",
	"err":           "error",
	"exit":          "exit-status",
	"files-more":    "higher-limit",
	"files-node":    "log-line",
	"format":        "file-format",
	"free":          "free-space",
	"holding":       "address",
	"initfunc":      "init-function",
	"lastlog":       "log-line",
	"leak":          "details",
	"limit":         "timeout",
	"longer":        "longer-timeout",
	"mount":         "mount-point",
	"oomkills":      "count",
	"oomkills-new":  "count",
	"panic":         "panic-message",
	"pos":           "file-position",
	"procs-more":    "higher-limit",
	"recursion":     "log-line",
	"resolve":       "lookup-error",
	"served":        "error",
	"source":        "setting",
	"sysfiles-more": "higher-limit",
	"unconfirmed":   "log-line",
}

// labelsByPrefix override labels for the codes with a prefix. No two prefixes match the same code.
var labelsByPrefix = map[Code]map[string]string{
	"DIST-EXEC-":     {"path": "file"},
	"DIST-CONFIG-":   {"path": "config-file"},
	"DIST-MODE-":     {"source": "file-or-variable"},
	"DIST-PROGRAM-":  {"path": "package", "package": "import-path"},
	AddrExhausted:    {"source": "range"},
	BootstrapMissing: {"name": "test-name"},
	BootstrapStale:   {"name": "test-name"},
	ClusterSize:      {"allowed": "cluster-size"},
	ClusterUnfit:     {"err": "how-it-differs"},
	EngineMissing:    {"path": "engine-package"},
	EnginePlatform:   {"name": "feature"},
	LimitMachine:     {"source": "setting-or-resource"},
	SizeMachine:      {"source": "setting-or-resource"},
	TimeDeadline:     {"limit": "duration"},
	UseConflict:      {"name": "test-name"},
	UseParallel:      {"name": "test-name"},
}

// relabel gives the facts in a template the names that the page shows.
func relabel(code Code, template string) string {
	names := maps.Clone(labels)
	for prefix, overrides := range labelsByPrefix {
		if strings.HasPrefix(string(code), string(prefix)) {
			maps.Copy(names, overrides)
		}
	}
	var pairs []string
	for fact, label := range names {
		pairs = append(pairs, "{"+fact+"}", "{"+label+"}")
	}
	return strings.NewReplacer(pairs...).Replace(template)
}

// spellOut expands the short phrases of [row.response].
var spellOut = strings.NewReplacer(
	"retries, first after", "retries a failed start, first after",
	"falls back to the test's `min`, if it has one", "tries fewer nodes, if `min=N` in the test's directive allows that",
).Replace

// section returns the page's section for a row.
func section(r row) string {
	r.causes = slices.Clone(r.causes)
	for i, cause := range r.causes {
		r.causes[i] = relabel(r.code, cause)
	}
	r.remedies = slices.Clone(r.remedies)
	for i, rem := range r.remedies {
		r.remedies[i].text = relabel(r.code, rem.text)
	}
	return spellOut(r.entry(escape))
}
