package distkit

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/check/verdict"
)

// runCheck returns the exit status of distkit check, and all that it has printed.
func runCheck(ctx context.Context, t *testing.T, stdin *os.File, args ...string) (int, string) {
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	status := run(ctx, append([]string{"check"}, args...), streams{stdin, out, out})
	text, err := os.ReadFile(out.Name())
	if err != nil {
		t.Fatal(err)
	}
	return status, string(text)
}

// TestPublishedVerdicts checks histories that the authors of Knossos, Elle and others have published.
// $DIST_HISTORIES has them, and a verdicts.tsv: file, workload, model, verdict, and a note at the end.
func TestPublishedVerdicts(t *testing.T) {
	dir := os.Getenv("DIST_HISTORIES")
	if dir == "" {
		t.Skip("DIST_HISTORIES is not set")
	}
	table, err := os.ReadFile(filepath.Join(dir, "verdicts.tsv"))
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for _, line := range strings.Split(strings.TrimSpace(string(table)), "\n")[1:] {
		row := strings.Split(line, "\t")
		file, workload, model, want := filepath.Join(dir, row[0]), row[1], row[2], row[3]
		if verdict.Models(canonical(workload, workloadAliases)) == nil {
			for _, w := range verdict.Workloads {
				if status, out := runCheck(t.Context(), t, nil, "-workload", w, file); status == exitOK || status == exitFailed {
					t.Errorf("%s is a history of %s, but as one of %s it is %s", row[0], workload, w, out)
				}
			}
			continue
		}
		args := []string{"-workload", workload, "-model", model, file}
		if workload == "cas-register" {
			args = append(args, "-initial", "0")
		}
		status, out := runCheck(t.Context(), t, nil, args...)
		switch agrees := strings.HasPrefix(out, want+" ") && (status == exitOK) == (want == "valid"); {
		case agrees:
			checked++
		case strings.Contains(row[len(row)-1], "disagree"):
			t.Logf("%s, %s: disputed, and listed as %s:\n%s", row[0], model, want, out)
		default:
			t.Errorf("%s, %s: want %s, got status %d:\n%s", row[0], model, want, status, out)
		}
	}
	if t.Logf("%d verdicts agree", checked); checked == 0 {
		t.Fail()
	}
}

func TestCheckNeedsAnOperation(t *testing.T) {
	file := filepath.Join(t.TempDir(), "history")
	for _, workload := range verdict.Workloads {
		for _, text := range []string{
			"[]",
			"{:type :info, :f :start, :process :nemesis}",
			`{"format":"distkit-history","version":1,"workload":"` + workload + `","operations":0}`,
		} {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if status, out := runCheck(t.Context(), t, nil, "-workload", workload, file); status != exitUnknown && status != exitTrouble {
				t.Errorf("%s, %s: status %d: %s", workload, text, status, out)
			}
		}
	}
}

func TestCheckIsInterruptedWhileItWaitsForInput(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		w.WriteString(strings.Repeat("\n", 1<<20)) // more than a pipe holds, so the command is reading
		cancel()
	}()
	if status, out := runCheck(ctx, t, r, "-workload", "set", "-"); status != exitInterrupted || out != "unknown (set, durable): not checked: interrupted\n" {
		t.Errorf("status %d: %s", status, out)
	}
}
