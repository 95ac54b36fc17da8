package program

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/config"
)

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

func TestRefreshTellsARemovedFileFromAnUnreadableOne(t *testing.T) {
	s := spec(t, "", func(p *config.Program) { p.Texts = map[string]string{"conf": "of {{.Cluster}}"} })
	earlier := s.View
	earlier.Cluster = "earlier"
	e, file := newEngine(t), filepath.Join(s.node().Dir, "conf")
	if err := Refresh(t.Context(), e, s, earlier); err != nil {
		t.Errorf("Refresh without the file = %v, want nil", err)
	}
	if err := os.MkdirAll(file, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := Refresh(t.Context(), e, s, earlier); err == nil {
		t.Error("Refresh has ignored a file that it cannot read")
	}
}
