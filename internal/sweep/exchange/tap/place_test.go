package tap

import (
	"strconv"
	"strings"
	"testing"
)

// scriptWith returns the script of some requests, in which NAME stands for a name.
func scriptWith(t *testing.T, name string, requests ...string) *Script {
	var steps []string
	for i, request := range requests {
		steps = append(steps, strconv.Itoa(i)+"|"+query(strings.ReplaceAll(request, "NAME", name))+"|")
	}
	r, _ := play(NewTap(apiAndDB), nil, steps)
	s, err := NewScript([]*Recording{r})
	if err != nil || len(s.Turns) != len(requests) {
		t.Fatalf("got %+v, %v; want one turn for each request", s, err)
	}
	return s
}

func TestKeysSurviveRandomNames(t *testing.T) {
	statements := []string{
		"SET search_path TO NAME", "SELECT a FROM NAME.users", "SELECT a FROM NAME.orders", `UPDATE "orders_NAME" SET a = 1`, "SELECT NAME.audit(1)",
		"SELECT " + strings.Repeat("NAME.t.a, ", 200) + "b FROM NAME.t",
	}
	// Labels hide some of these, and are cut off at different words.
	names := []string{"test_kkfmimre", "test_a1bcdefg", "test_0f3a99c1", "t", "test_happy_walrus_with_a_long_name", "TestQxZrPwLk"}
	for _, name := range names {
		failed := scriptWith(t, name, statements...)
		for _, other := range names {
			s := scriptWith(t, other, statements...)
			for i, turn := range failed.Turns {
				key, ok := ParseKey(failed.Key(turn).String())
				got := s.Substitute(key)
				if found := s.Find(key); got == nil && found != nil {
					got = found[0]
				}
				if !ok || got != s.Turns[i] {
					t.Errorf("%v of %q does not find its turn with the name %s", key, turn.Label(), other)
				}
			}
		}
	}
}

func TestSubstituteHasTheSameForm(t *testing.T) {
	const statement = "SELECT a FROM NAME.users WHERE b FOR UPDATE"
	failed := scriptWith(t, "one", statement)
	key := failed.Key(failed.Turns[0])
	for _, other := range []string{
		"SELECT a FROM NAME.users WHERE b FOR SHARE", "SELECT a FROM NAME.users WHERE NOT b FOR UPDATE", "EXPLAIN SELECT FROM NAME.users WHERE b FOR UPDATE",
	} {
		if scriptWith(t, "two", other).Substitute(key) != nil {
			t.Errorf("%q is taken for %q", other, statement)
		}
	}
	if scriptWith(t, "one", strings.Replace(statement, "users", "orders", 1), statement).Substitute(key) != nil {
		t.Error("a turn is replaced although it is still there")
	}
}

func TestMalformedPlaces(t *testing.T) {
	for _, suffix := range []string{"@", "@0000000a", "@0000000a.0", "@00000000.1", "@a.1", "@0000000a.1@0000000a.1"} {
		if key, ok := ParseKey("0000000b.0.1" + suffix); ok {
			t.Errorf("%s is read as %+v", suffix, key)
		}
	}
}
