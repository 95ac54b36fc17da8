package vary_test

import (
	"flag"
	"fmt"
	"maps"
	"testing"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/testenv"
)

var update = flag.Bool("update", false, "rewrite the table in docs/reference/simulation.md")

func TestManual(t *testing.T) {
	table := "| Name | What happens | What allows it |\n|---|---|---|\n"
	for _, row := range vary.Table {
		name := "`" + string(row.Kind) + "`"
		if row.IsRare() {
			name += " (rare)"
		}
		table += fmt.Sprintf("| %s | %s | %s: \"%s\" |\n", name, row.Effect, row.Source, row.Quote)
	}
	testenv.CheckGenerated(t, "../../../docs/reference/simulation.md", "vary", table, *update)
}

// If this fails after a change of the table, choose another salt.
func TestPlainRunVariesEveryKind(t *testing.T) {
	trials := search.NewRandom(1)
	if first, _ := trials.Next(); vary.Draw(first.Plan.Seed) != nil {
		t.Error("the first trial is not calm")
	}
	varied := vary.Odds{}
	for range 4 {
		spec, _ := trials.Next()
		maps.Copy(varied, vary.Draw(spec.Plan.Seed))
	}
	if len(varied) != len(vary.Table)-len(vary.Rare()) {
		t.Errorf("the other four vary only %v", varied)
	}
}

func TestAQuarterOfTheTrialsIsCalm(t *testing.T) {
	calm := 0
	for seed := range uint64(1000) {
		odds := vary.Draw(seed)
		if err := odds.Validate(); err != nil {
			t.Fatal(err)
		}
		if odds == nil {
			calm++
		}
	}
	if calm < 200 || calm > 300 {
		t.Errorf("%d of 1000 trials are calm", calm)
	}
}
