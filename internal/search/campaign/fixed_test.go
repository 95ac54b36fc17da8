package campaign

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
)

func TestPlanOfAFixedBugIsReplayedQuickly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := searchIn(t)
		test.FixedDir = filepath.Join(t.TempDir(), "fixed")
		save := func(tries int) {
			file := faultplan.File{Plan: planOf(fault.Kill), Tries: tries}
			if err := file.Write(filepath.Join(test.Corpus.Base, test.Corpus.Dir, "slow.json")); err != nil {
				t.Fatal(err)
			}
		}
		replay := func(test Test, b bug) []any {
			_, replays := begin(t, test, realBackend(systemWith(b)))
			return []any{replays[0].Verdict, replays[0].Tally.Trials()}
		}
		thorough := test
		thorough.Thorough = true

		save(20)
		want(t, "the first replay after the fix", replay(test, noBug), "[passed 20]")
		want(t, "the next", replay(test, noBug), "[passed 2]")
		want(t, "a thorough one", replay(thorough, noBug), "[passed 20]")
		want(t, "after a regression", replay(test, after(fault.Kill)), "[failed 1]")
		want(t, "after its fix", replay(test, noBug), "[passed 20]")
		save(21)
		want(t, "after an edit of the plan", replay(test, noBug), "[passed 21]")
		if err := os.RemoveAll(test.FixedDir); err != nil {
			t.Fatal(err)
		}
		want(t, "on another machine", replay(test, noBug), "[passed 21]")
	})
}

// A replay that ends early must not fail because its few tries have missed.
func TestQuickReplayGoesOnUntilItHasEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := searchIn(t)
		test.FixedDir = t.TempDir()
		file := faultplan.File{Plan: planOf(fault.Kill), Tries: 20}
		if err := file.Write(filepath.Join(test.Corpus.Base, test.Corpus.Dir, "slow.json")); err != nil {
			t.Fatal(err)
		}
		begin(t, test, realBackend(systemWith(noBug)))

		late := &searchtest.System{Behave: func(spec trial.Spec, _ *rand.Rand, _ int) trial.Result {
			return trial.Result{Hits: map[string]int64{fault.Kill: int64(spec.Try / 6)}}
		}}
		_, replays := begin(t, test, realBackend(late))
		want(t, "the replay", []any{replays[0].Verdict, replays[0].Tally.Trials()}, "[passed 7]")
	})
}
