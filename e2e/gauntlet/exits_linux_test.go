package gauntlet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/excuse"
)

// The outcomes that a cell's output can report, besides the excuses.
const (
	fails    = "the saved plan fails"
	unusable = "a trial could not run"
	clean    = "" // it passes without an excuse
)

// TestExits crosses the ways in which a server can end with the moments at which it does.
func TestExits(t *testing.T) {
	needExtended(t)
	t.Parallel()
	ways := [...]string{"panic", "fatal", "status 0", "signal", "failed start"}
	type row = [len(ways)]string
	expected, inAction, unclean := excuse.ExpectedExit.Line(1), excuse.StartInAction.Line(1), excuse.UncleanStop.Line(1)
	if *simulate { // a replay then has many tries
		expected, inAction, unclean = excuse.ExpectedExit.Outcome, excuse.StartInAction.Outcome, excuse.UncleanStop.Outcome
	}
	moments := map[string]row{
		"start":          {unusable, unusable, unusable, unusable, unusable},
		"action":         {fails, fails, fails, fails, inAction},
		"undo":           {fails, fails, fails, fails, inAction},
		"upgrade":        {fails, inAction, inAction, inAction, inAction},
		"ExpectExit":     {fails, expected, expected, expected, inAction},
		"Wait in action": {fails, expected, expected, expected, inAction},
		"restart":        {fails, fails, fails, fails, fails},
		"stop":           {fails, unclean, clean, fails, fails},
		"check":          {fails, fails, fails, fails, fails},
		"Wait":           {fails, expected, expected, expected, expected},
	}
	cells := make(map[cell]string)
	for _, moment := range slices.Sorted(maps.Keys(moments)) {
		for w, way := range ways {
			for _, program := range []string{"", asProgram} {
				cells[cell{Moment: moment, Way: way, Program: program}] = moments[moment][w]
			}
		}
	}
	maps.Copy(cells, map[cell]string{
		{Moment: "action", Way: "return"}: clean, // the process lives on

		{Moment: "ExpectExit", Way: "recovered", Program: asProgram}: expected,

		{Moment: "teardown", Way: "panic"}:                         fails,
		{Moment: "teardown", Way: "panic", Program: asProgram}:     fails,
		{Moment: "Await", Way: "fatal", Program: asProgram}:        fails,
		{Moment: "Pause", Way: "fatal", Program: asProgram}:        fails,
		{Moment: "RestartAs", Way: "misspelt", Program: asProgram}: unusable,
		{Moment: "RestartAs", Way: "absent", Program: asProgram}:   unusable,
		{Moment: "RestartAs", Way: "broken", Program: asProgram}:   unusable,
	})
	for c, want := range cells {
		t.Run(fmt.Sprintf("%s,%s,%s", cmp.Or(c.Program, "Serve"), c.Moment, c.Way), func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			out, passed := c.run(t)
			switch {
			case !c.struck():
				t.Errorf("the server has not ended:\n%s", out)
			case passed == (want == fails || want == unusable), !strings.Contains(out, want), want == clean && strings.Contains(out, "excused"):
				t.Errorf("passed: %t; want %q:\n%s", passed, want, out)
			case want == fails && !strings.Contains(out, "[DIST-NODE-"):
				t.Errorf("the failure is not that of the node:\n%s", out)
			case want == inAction && c.Moment != "undo" && !strings.Contains(out, "never hit: act"):
				t.Errorf("the action counts as a success:\n%s", out)
			case time.Since(began) > 3*time.Minute:
				t.Errorf("the trial has waited for its deadline:\n%s", out)
			}
		})
	}
}

func TestActionHasToWorkInASearch(t *testing.T) {
	needExtended(t)
	t.Parallel()
	c := cell{Condition: "failing action", Search: true}
	if out, passed := c.run(t); passed || !strings.Contains(out, "not checked: TestSubject: compact: never succeeded") {
		t.Errorf("passed: %t\n%s", passed, out)
	}
}
