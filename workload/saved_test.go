package workload_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/events"
)

const envEnding = "WORKLOAD_TEST_ENDING"

// exits is an adapter that makes the backup node exit, and drops the error.
type exits struct {
	adapter
	backup adapter
}

func (e exits) Get(ctx context.Context, key string) (string, error) {
	e.backup.call(ctx, request{Do: "exit"})
	return e.adapter.Get(ctx, key)
}

// TestEnding is run by TestArtifacts.
//
//dist:nodes=2
func TestEnding(t *testing.T) {
	ending := os.Getenv(envEnding)
	if ending == "" {
		t.Skip("TestArtifacts runs it")
	}
	h := history.New[string, int](t) // before the cluster
	c := dist.Require(t)
	h.Write("put", func() (int, error) { return 7, nil })
	h.Read("get", func() (int, error) { return 0, errors.New("busy") })
	var a any = adapter{primary: c.Node(0)}
	if ending == "crash" {
		a = exits{adapter{primary: c.Node(0)}, adapter{primary: c.Node(1)}}
	}
	w := register(t, c, a)
	if ending == "fatal" {
		t.Fatal("for another reason")
	}
	w.Check()
}

func TestArtifacts(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		ending, keep string
		fails        string
		want         []string // workloads and verdicts
	}{
		{"pass", "failed", "", nil},
		{"pass", "always", "", []string{"history ", "register valid"}},
		{"fatal", "failed", "for another reason", []string{"history ", "register "}},
		{"fatal", "never", "for another reason", nil},
		{"crash", "failed", "exit status 3", []string{"history ", "register valid"}}, // found after the cleanups
	} {
		t.Run(test.ending+" "+test.keep, func(t *testing.T) {
			dir := t.TempDir()
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestEnding$")
			cmd.Env = append(os.Environ(), envEnding+"="+test.ending, "DIST_ARTIFACTS_KEEP="+test.keep, "DIST_ARTIFACTS_DIR="+dir)
			out, err := cmd.CombinedOutput()
			if (err != nil) != (test.fails != "") || !strings.Contains(string(out), test.fails) || strings.Contains(string(out), "without calling Check") {
				t.Fatalf("%v\n%s", err, out)
			}
			var got []string
			files, _ := filepath.Glob(filepath.Join(dir, "*", events.FileName))
			for _, file := range files {
				rec, err := events.Open(file)
				if err != nil {
					t.Fatal(err)
				}
				for _, e := range rec.Events {
					if e.Kind != events.History {
						continue
					}
					got = append(got, e.What+" "+e.Outcome)
					l, _ := load(t, filepath.Join(filepath.Dir(file), e.File))
					if l.Workload != e.What || len(l.Ops) == 0 {
						t.Fatalf("%s has %d operations of %s", e.File, len(l.Ops), l.Workload)
					}
					if e.What == "history" {
						if got, want := fmt.Sprint(l.Ops[0].Text, "; ", l.Ops[1].Text, " ", l.Ops[1].Outcome, " ", l.Ops[1].Error), "put → 7; get failed busy"; got != want {
							t.Errorf("got %q, want %q", got, want)
						}
					}
				}
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("saved %q, want %q\n%s", got, test.want, out)
			}
		})
	}
}

func load(t *testing.T, name string) (*oplog.Log, []oplog.Anomaly) {
	t.Helper()
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	l, anomalies, err := oplog.ReadFrom(file)
	if err != nil {
		t.Fatal(err)
	}
	return l, anomalies
}

// The printed command has to name the history even if its path needs quotes.
func TestRecheckPathWithSpaces(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^TestSavedHistory$")
	cmd.Env = append(os.Environ(), "DIST_ARTIFACTS_DIR="+filepath.Join(t.TempDir(), "kept runs"))
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: TestSavedHistory") {
		t.Fatalf("%v\n%s", err, out)
	}
}
