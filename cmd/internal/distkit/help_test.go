package distkit

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/failure/evidence"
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
	splitCommand := regexp.MustCompile(`go\n\s*tool distkit|go tool\n\s*distkit`)
	topicOf := make(map[string]string)
	for _, topic := range helpTopics() {
		text := helpOn(topic)
		if other, ok := topicOf[text]; ok || text == "" {
			t.Errorf("help %s is empty, or the same as help %s", topic, other)
		}
		topicOf[text] = topic
		if splitCommand.MatchString(text) {
			t.Errorf("help %s breaks a line within the command, which asCalled then cannot replace:\n%s", topic, text)
		}
		if mark := markdown.FindString(text); mark != "" {
			t.Errorf("help %s has the Markdown %q:\n%s", topic, mark, text)
		}
	}
	if text := helpOn("simulate"); strings.Contains(text, "dist.Simulate") {
		t.Errorf("help simulate names an option that does not exist:\n%s", text)
	}
	for _, w := range needs.Words {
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
		"gaps":              {"\n  verify ", "\n  faultless "},
		"verify":            {"passes even without the data", "Remedy: look at the data", "accept_gaps"},
		"[fault:power-off]": {"The gap fault"},
		"search:":           {"The gap search"},
		"search":            {"usage: "},
		"simulation":        {"A simulation runs a test"},
		"yield":             {"overtake", "atomic"},
		"yields":            {"overtake"},
		"seed":              {"-seed=N", "DIST_SEED=N"},
		"leaks":             {"has leaked", "-leaks"},
		"short-read":        {"The variation short-read", "recv(2)"},
	} {
		text := helpOn(topic)
		for _, part := range want {
			if !strings.Contains(text, part) {
				t.Errorf("help %s lacks %q:\n%s", topic, part, text)
			}
		}
	}
}

// Writing the defaults that the help shows into distributed.toml changes nothing.
func TestHelpShowsTrueDefaults(t *testing.T) {
	var file strings.Builder
	for _, s := range config.Default().Settings() {
		t.Setenv(s.Env, "")
		_, value, hasDefault := strings.Cut(strings.Join(strings.Fields(helpOn(s.Env)), " "), "whose default is ")
		value, _, _ = strings.Cut(value, ". Run ")
		if isListed := strings.Contains(helpOn("env"), " "+s.Key+" = "+value); isListed != hasDefault {
			t.Errorf("help env and help %s disagree about the default", s.Env)
		}
		if hasDefault {
			file.WriteString(s.Key + " = " + value + "\n")
		}
	}
	load := func(text string) *config.Config {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, config.FileName), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		c, err := config.Load(dir)
		if err != nil {
			t.Fatal(err)
		}
		c.File = ""
		return c
	}
	if diff := cmp.Diff(load(""), load(file.String()), cmpopts.IgnoreUnexported(config.Config{})); diff != "" || file.Len() == 0 {
		t.Errorf("the defaults change the configuration (-empty +written):\n%s\n%s", diff, &file)
	}
}

// The help prints a gap's remedy alone, so it cannot continue or point into the line that reports the gap.
func TestRemediesStandAlone(t *testing.T) {
	dangling := regexp.MustCompile(`^(or|and|but) |^\w+ (it|that|this|them)\b|\b(to|does|do) that\b|\bthere\b|\bsuch an? `)
	for _, k := range evidence.Table {
		if words := dangling.FindString(k.Remedy); words != "" {
			t.Errorf("the remedy of %s depends on another text in %q: %s", k.Name, words, k.Remedy)
		}
	}
}

func TestIsBuiltOnDemand(t *testing.T) {
	for executable, want := range map[string]bool{
		"/tmp/go-build123/b001/exe/distkit":                    true,
		"/cache/ab/" + strings.Repeat("ab", 32) + "-d/distkit": true,
		"/home/me/r-and-d/distkit":                             false,
	} {
		if got := isBuiltOnDemand(filepath.FromSlash(executable)); got != want {
			t.Errorf("%s: got %t, want %t", executable, got, want)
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
