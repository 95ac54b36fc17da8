package program

import "testing"

func TestMerge(t *testing.T) {
	const before, now = "bind A\nport 1\nleader A\n", "bind B\nport 1\nleader B\n"
	for text, want := range map[string]string{
		before: now,
		"# rewritten\nport 1\nbind A\nleader C\nid 7": "# rewritten\nport 1\nbind B\nleader C\nid 7",
		"bind AA\n": "bind AA\n",
	} {
		if got := merge(text, before, now); got != want {
			t.Errorf("merge(%q) = %q, want %q", text, got, want)
		}
	}
	if got := merge("a\nb\nown", "a\nb", "b"); got != "a\nb\nown" {
		t.Errorf("merge = %q, want the text unchanged where the lines do not correspond", got)
	}
}
