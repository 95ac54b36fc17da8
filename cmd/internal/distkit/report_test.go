package distkit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/report/kept"
)

// A search leaves a run for each kept trial, and a later one for the package's other tests.
func TestRunsOfOnePackage(t *testing.T) {
	base := t.TempDir()
	for i, outcome := range []string{"failed", "failed", "ok"} {
		file := filepath.Join(base, "dist-20260102-030405-m-"+"abc"[i:i+1], "events.jsonl")
		os.Mkdir(filepath.Dir(file), 0o700)
		err := os.WriteFile(file, []byte(`{"schema":"dist.events/1","package":"m","within":"go-test-1"}
{"t":1,"kind":"test","test":"T","outcome":"`+outcome+`"}`), 0o600)
		if err == nil {
			err = os.Chtimes(file, time.Time{}, time.Unix(int64(i+1), 0))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	runs, err := kept.Runs(base)
	if err != nil {
		t.Fatal(err)
	}
	r := withFailure(runs[0], runs)
	if !strings.HasSuffix(r.Dir, "-b") {
		t.Errorf("chose %s, want the last trial", r.Dir)
	}
	var b strings.Builder
	listOthers(&b, r, r.Together(runs))
	if got := b.String(); strings.Contains(got, "other packages") || strings.Contains(got, "report m\n") || !strings.Contains(got, runs[2].Dir) {
		t.Errorf("offered:\n%s", got)
	}
}
