package diagnostics

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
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
		b.WriteString("\n" + r.entry(escape))
	}
	return b.Bytes()
}
