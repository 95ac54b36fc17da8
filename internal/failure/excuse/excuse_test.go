package excuse

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the table in docs/reference/verdicts.md")

func TestManual(t *testing.T) {
	const file, begin, end = "../../../docs/reference/verdicts.md", "<!-- excuses -->\n", "<!-- /excuses -->"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(text), begin)
	switch got, after, ok := strings.Cut(rest, end); {
	case !ok:
		t.Fatalf("%s has no table of excuses", file)
	case *update:
		if err := os.WriteFile(file, []byte(before+begin+markdown()+end+after), 0o666); err != nil {
			t.Fatal(err)
		}
	case got != markdown():
		t.Errorf("%s is out of date: run go test ./internal/failure/excuse -update", file)
	}
}

func markdown() string {
	table := "| Excuse | What is forgiven | The evidence that it needs | In the summary |\n|---|---|---|---|\n"
	for _, e := range Table {
		table += "| " + strings.Join([]string{e.Name, e.Forgives, e.Evidence, e.Line(2)}, " | ") + " |\n"
	}
	table += "\n[`Crashes`](crashes.md) has excuses of its own. It logs such a failure, and the test passes.\n\n"
	table += "| Excuse | What is forgiven | The evidence that it needs |\n|---|---|---|\n"
	for _, e := range CrashStates {
		table += "| " + strings.Join([]string{e.Name, e.Forgives, e.Evidence}, " | ") + " |\n"
	}
	return table
}
