package distkit

import (
	"flag"
	"regexp"
	"strings"
	"testing"

	"github.com/distkit/dist/requirement"
)

// TestHelp checks the help of each command against its flags.
func TestHelp(t *testing.T) {
	for _, c := range commands {
		if !strings.HasPrefix(c.long, "usage: go tool distkit "+c.name) {
			t.Errorf("the help of %s does not begin with its usage", c.name)
		}
		for _, part := range []string{"\nExamples:\n\n", "\nExit status: "} {
			if !strings.Contains(c.long, part) {
				t.Errorf("the help of %s lacks %q", c.name, strings.TrimSpace(part))
			}
		}
		flags := newFlags(c.name)
		c.setup(flags)
		flags.VisitAll(func(f *flag.Flag) {
			if !strings.Contains(c.long, "-"+f.Name) {
				t.Errorf("the help of %s does not name -%s", c.name, f.Name)
			}
		})
	}
}

// TestHelpTopics: every topic has a text of its own, without Markdown.
func TestHelpTopics(t *testing.T) {
	markdown := regexp.MustCompile("(?m)^#|\\*\\*|`|\\]\\(")
	topicOf := make(map[string]string)
	for _, topic := range helpTopics() {
		text := helpOn(topic)
		if other, ok := topicOf[text]; ok || text == "" {
			t.Errorf("help %s is empty, or the same as help %s", topic, other)
		}
		topicOf[text] = topic
		if mark := markdown.FindString(text); mark != "" {
			t.Errorf("help %s has the Markdown %q:\n%s", topic, mark, text)
		}
	}
	if text := helpOn("simulate"); strings.Contains(text, "dist.Simulate") {
		t.Errorf("help simulate names an option that does not exist:\n%s", text)
	}
	for _, w := range requirement.Words {
		if !strings.Contains(w.Doc, ". ") {
			t.Errorf("the Doc of %s lacks a summary or details: %q", w.Name, w.Doc)
		}
		if !strings.Contains(helpOn("directives"), "\n  "+w.Shape+" ") {
			t.Errorf("help directives lacks %s", w.Shape)
		}
	}
}

func TestHelpFromTables(t *testing.T) {
	for topic, want := range map[string][]string{
		"env":               {"DIST_EXPLORE=DURATION", "DIST_STRICT", "cluster.max_nodes = 16"},
		"DIST_EXPLORE":      {"Search for this long"},
		"DIST_STRICT=all":   {`true, false or "all"`, "default is false"},
		"faults":            {"\n  power-off ", "\n  clock-step "},
		"power-off":         {"loses unsynced writes", "Node.PowerOff"},
		"gaps":              {"\n  tear ", "\n  undrawn "},
		"tear":              {"tears no write", "Remedy: write and sync", "DIST_STRICT=1"},
		"undrawn":           {"advisory"},
		"loss":              {"The fault loss", "The gap loss"},
		"[fault:power-off]": {"The gap fault"},
		"search:":           {"The gap search"},
		"search":            {"usage: "},
	} {
		text := helpOn(topic)
		for _, part := range want {
			if !strings.Contains(text, part) {
				t.Errorf("help %s lacks %q:\n%s", topic, part, text)
			}
		}
	}
}

func TestCommonCommandsComeFirst(t *testing.T) {
	var b strings.Builder
	listCommands(&b)
	want := regexp.MustCompile(`\n\n  simulate .*\n  test .*\n  search .*\n  report .*\n  doctor .*\n\nMore commands:\n(?s:.*)\n  env .*\n  faults .*\n  gaps `)
	if !want.MatchString(b.String()) {
		t.Errorf("got:\n%s", &b)
	}
}

func TestPlain(t *testing.T) {
	long := strings.Repeat("word ", 17)
	got := plain("## CODE\n\n**Title.** Run `go vet` with `-x`, not `=`.\n\n```go\n# **p  = `a`\n```\n\n- List:\n  - " + long + "end\n")
	want := "CODE\n\nTitle. Run \"go vet\" with -x, not \"=\".\n\n    # **p  = `a`\n\n- List:\n  - " + strings.TrimSpace(long) + "\n    end\n"
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
