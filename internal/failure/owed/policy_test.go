package owed

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config"
)

func TestUnionIgnoresOrder(t *testing.T) {
	items := List{Hit.Unmet("cut", "a"), Hit.Item("cut", true, "b"), Hit.Unmet("kill", "c"), Hit.Unmet("kill", "longer"), Fault.Unmet("cut", "d")}
	want := List{Fault.Unmet("cut", "d"), Hit.Unmet("kill", "longer")}
	r := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		r.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
		n := r.IntN(len(items))
		if got := items[:n].With().With(items[n:]...).Unmet(); !slices.Equal(got, want) {
			t.Fatalf("%v, split at %d: got %v, want %v", items, n, got, want)
		}
	}
}

func TestAccept(t *testing.T) {
	for entry, want := range map[string]bool{
		"fault": true, "fault:cut": true, "fault@TestA": true, "fault:cut@TestA/b": true,
		"": false, "hit": false, "cut": false, "fault:cu": false, "fault:": false, "fault@": false, "fault@Test": false, "fault@TestA/b/c": false,
	} {
		a := Policy{Accept: []string{entry}}.Settle("TestA/b", List{Fault.Unmet("cut", "why")})
		if (a.Accepted != nil) != want || (a.Gaps == nil) != want {
			t.Errorf("with %q: %+v", entry, a)
		}
	}
}

func TestStrictness(t *testing.T) {
	for _, test := range []struct {
		setting            string
		ordinary, advisory bool // whether such a gap fails
	}{{"0", false, false}, {"1", true, false}, {"all", true, true}} {
		t.Setenv("DIST_STRICT", test.setting)
		t.Setenv("DIST_ACCEPT_GAPS", "limit")
		c, err := config.Load(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		for kind, want := range map[*Kind]bool{Tear: test.ordinary, Ack: test.advisory, Limit: false} {
			if got := PolicyOf(c).Settle("TestA", List{kind.Unmet("", "why")}).GapsFail; got != want {
				t.Errorf("DIST_STRICT=%s: the gap %s fails: %v, want %v", test.setting, kind.Name, got, want)
			}
		}
	}
}

func TestMistypedEntryIsNamed(t *testing.T) {
	for entry, want := range map[string]bool{
		"idel": true, "idle,tear": true, "fault:cut, idle,tear": true, "begun": true,
		"tear": false, "fault:cut@TestB": false, "idle@TestB": false, "assertion:full, then empty": false,
	} {
		gaps := Policy{Accept: []string{"id", entry}}.Settle("TestA", List{Idle.Unmet("", "why")}).Gaps
		if len(gaps) != 1 || strings.Contains(gaps[0], fmt.Sprintf("%q in accept_gaps", entry)) != want {
			t.Errorf("with %q: %q", entry, gaps)
		}
	}
}

func TestRequiredItemsCannotBeAccepted(t *testing.T) {
	a := Policy{Accept: []string{"begun", "future"}}.Settle("TestA", List{Begun.Unmet("", "why"), {Kind: "future"}})
	if len(a.Unchecked) != 2 {
		t.Errorf("got %+v", a)
	}
}

func TestLines(t *testing.T) {
	l := List{Hit.Unmet("kill", "never\n\thit"), Hit.Unmet("cut", "never\n\thit"), Tear.Unmet("", "none")}
	want := []string{
		"not covered: TestA: cut, kill: never hit; " + Hit.Remedy + " [hit:cut, hit:kill]",
		"not covered: TestA: none; " + Tear.Remedy + " [tear]",
	}
	if got := (Policy{}).Settle("TestA", l).Gaps; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	l = nil
	for i := range 100 {
		l = append(l, Hit.Unmet(fmt.Sprint("\x1b\n", i), strings.Repeat("x", 1e4)))
	}
	got := Policy{}.Settle("TestA", l).Gaps
	if len(got) != 1 || len(got[0]) > 1000 || strings.ContainsAny(got[0], "\x1b\n") || !strings.HasSuffix(got[0], " [hit]") {
		t.Errorf("got %q", got)
	}
}
