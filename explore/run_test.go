package explore

import (
	"fmt"
	"os"
	"testing"
	"testing/fstest"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

func TestOrphans(t *testing.T) {
	pkg := fstest.MapFS{"a_test.go": {Data: []byte("func TestKept(t *testing.T) {}\nfunc TestOldAndNew(t *testing.T) {}")}}
	for _, name := range []string{"TestKept/a.json", "TestKept/renamed/a.json", "TestOld/a.json", "TestOld/b.json", "TestEmpty/README.md", "bundle/app.json"} {
		pkg["testdata/dist/"+name] = new(fstest.MapFile)
	}
	got := fmt.Sprint(orphans(pkg, func(dir string) bool { return dir == "testdata/dist/TestKept" }))
	if want := "[{testdata/dist/TestKept/renamed TestKept false} {testdata/dist/TestOld TestOld true}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestShrinkBudget(t *testing.T) {
	race := faultplan.Plan{Steps: []faultplan.Step{{Sites: []string{"a", "b", "c"}}}}
	search := settings{search: time.Minute, shrink: -1}
	for _, test := range []struct {
		name        string
		settings    settings
		plan        faultplan.Plan
		trial, want time.Duration
	}{
		{"quick trial", search, faultplan.Plan{}, time.Second, 90 * time.Second},
		{"slow trial", search, faultplan.Plan{}, 10 * time.Second, 200 * time.Second},
		{"race", search, race, time.Second, 5 * time.Minute},
		{"set by the user", settings{search: time.Minute, shrink: time.Second}, race, time.Minute, time.Second},
		{"plain go test", settings{shrink: -1}, race, time.Second, 0},
	} {
		if got := test.settings.shrinkBudget(trial.Result{Plan: test.plan, Took: test.trial}); got != test.want {
			t.Errorf("%s: %v, want %v", test.name, got, test.want)
		}
	}
}

func TestActivities(t *testing.T) {
	got := activities([]trial.Phase{trial.Injecting, trial.AwaitingService, trial.Injecting})
	if want := "; running: 1 waiting for the first acknowledged write; 2 injecting faults"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFindHome(t *testing.T) {
	t.Chdir(t.TempDir())
	files := make(fstest.MapFS)
	for _, name := range []string{"kv/a_test.go", "kv/testdata/dist/T", "other/a_test.go", "other/testdata/dist/T", "new/a_test.go", "shipped/testdata/dist/T", "bin/kv.test"} {
		files[name] = new(fstest.MapFile)
	}
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		workDir, inRepository, builtIn string
		want                           home
	}{
		{"kv", "kv", "kv", home{dir: "."}},
		{"bin", "kv", "", home{dir: "../kv"}},
		{"bin", "new", "", home{dir: "../new"}},
		{"other", "new", "new", home{dir: "../new"}},
		{"shipped", "", "kv", home{dir: "."}},
		{"bin", "", "kv", home{dir: "../kv"}},
		{"bin", "", "new", home{dir: "."}},
		{"bin", "", "gone", home{dir: ".", guessed: true}},
	} {
		if got := findHome(test.workDir, test.inRepository, test.builtIn); got != test.want {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}

// A failure that also follows disk errors may be another bug than the marked one, which needs only a kill.
func TestMarkThatMayHideABugIsAGap(t *testing.T) {
	lost := finding.New(finding.Violation, "lost")
	kill := faultplan.Plan{Steps: []faultplan.Step{{Kind: fault.Kill}}}
	both := faultplan.Plan{Steps: []faultplan.Step{{Kind: fault.Kill}, {Kind: fault.DiskFail}}}
	for _, test := range []struct {
		name           string
		marked, failed faultplan.Plan
		search         time.Duration
		want           string
	}{
		{"only the trial has disk errors", kill, both, time.Minute, "[cause:lost]"},
		{"both have them", both, both, time.Minute, "[]"},
		{"neither has them", kill, kill, time.Minute, "[]"},
		{"plain go test", kill, both, 0, "[]"},
	} {
		mark := &corpus.Entry{Path: "lost.json", File: faultplan.File{Plan: test.marked, Identity: lost.Identity}}
		e := &exploration{settings: settings{search: test.search}, marks: []*corpus.Entry{mark}}
		e.noteStruck(trial.Result{Plan: test.failed, Failures: []trial.Failure{trial.NewFailure(lost, "lost")}})
		var gaps []string
		for _, item := range e.doubtedMarks().Unmet() {
			gaps = append(gaps, item.Name())
		}
		if got := fmt.Sprint(gaps); got != test.want {
			t.Errorf("%s: the gaps are %s, want %s", test.name, got, test.want)
		}
	}
}
