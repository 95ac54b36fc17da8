package evidence

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config"
)

func TestUnionIgnoresOrder(t *testing.T) {
	items := List{
		Hit.Unmet("cut", Always, "a"), Hit.Met("cut"), Hit.Unmet("kill", Chance, "c"), Hit.Unmet("kill", Chance, "longer"),
		Fault.Unmet("cut", Machine, "d"), Fault.Unmet("cut", Allowed, "longer"),
	}
	want := List{Fault.Unmet("cut", Machine, "d"), Hit.Unmet("kill", Chance, "longer")}
	r := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		r.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
		n := r.IntN(len(items))
		if got := items[:n].With().With(items[n:]...).Unmet(); !slices.Equal(got, want) {
			t.Fatalf("%v, split at %d: got %v, want %v", items, n, got, want)
		}
	}
}

func TestOutcomes(t *testing.T) {
	settings := []string{"0", "1", "all"}
	for cause, want := range map[Cause][3]Outcome{
		Allowed:  {Skip, Skip, Skip},
		Chance:   {Skip, Skip, Fail},
		Machine:  {Skip, Fail, Fail},
		Always:   {Fail, Fail, Fail},
		"":       {Skip, Skip, Fail}, // of an earlier release
		"future": {Fail, Fail, Fail},
	} {
		for i, setting := range settings {
			t.Setenv("DIST_STRICT", setting)
			t.Setenv("DIST_ACCEPT_GAPS", `["hit", "tear", "no such gap"]`)
			c, err := config.Load(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			decide := func(failed bool, items ...Item) Outcome {
				return PolicyOf(c).Decide(Evidence{"TestA", failed, items}).Outcome
			}
			missing, accepted := Idle.Unmet("", cause, "why"), Hit.Unmet("cut", cause, "why")
			got := []Outcome{decide(false, missing, accepted), decide(false, missing, Idle.Met(""), accepted), decide(true, accepted), decide(true, missing)}
			if !slices.Equal(got, []Outcome{want[i], Pass, Fail, Fail}) {
				t.Errorf("DIST_STRICT=%s, cause %q: got %v, want %v if it is missing, a pass if it is met, and two failures", setting, cause, got, want[i])
			}
		}
	}
}

func TestAccept(t *testing.T) {
	for entry, want := range map[string]bool{
		"fault": true, "fault:cut": true, "fault@TestA": true, "fault:cut@TestA/b": true,
		"": false, "hit": false, "cut": false, "fault:cu": false, "fault:": false, "fault@": false, "fault@Test": false, "fault@TestA/b/c": false,
	} {
		v := Policy{Accept: []string{entry}}.Decide(Evidence{Test: "TestA/b", Items: List{Fault.Unmet("cut", Always, "why")}})
		if (v.Outcome == Pass) != want || (v.Notes != nil) != want || (v.Lines == nil) != want {
			t.Errorf("with %q: %+v", entry, v)
		}
	}
}

func TestLines(t *testing.T) {
	l := List{Hit.Unmet("kill", Chance, "never\n\thit"), Hit.Unmet("cut", Chance, "never\n\thit"), Verify.Unmet("", Always, "blind"), {Kind: "tear", Why: "none"}}
	want := []string{
		"not checked: TestA: blind; " + Verify.Remedy + " [verify]",
		"not covered: TestA: cut, kill: never hit; " + Hit.Remedy + " [hit:cut, hit:kill]",
		"not covered: TestA: none [tear]",
	}
	if got := (Policy{}).Decide(Evidence{Test: "TestA", Items: l}).Lines; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	l = nil
	for i := range 100 {
		l = append(l, Hit.Unmet(fmt.Sprint("\x1b\n", i), Chance, strings.Repeat("x", 1e4)))
	}
	got := Policy{}.Decide(Evidence{Test: "TestA", Items: l}).Lines
	if len(got) != 1 || len(got[0]) > 1000 || strings.ContainsAny(got[0], "\x1b\n") || !strings.HasSuffix(got[0], " [hit]") {
		t.Errorf("got %q", got)
	}
}
