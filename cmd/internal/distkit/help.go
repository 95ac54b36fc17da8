package distkit

import (
	"context"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/runtime/diagnostics"
)

const helpHelp = `usage: go tool distkit help [topic]

Explains a command, a word of a directive, an environment variable, a kind of fault
or of gap, a term of simulation, the code of a diagnosis, or a finding of distvet. The
topics simulation, directives, env, faults and gaps are overviews. Without an argument,
lists the commands.

Examples:

  go tool distkit help
  go tool distkit help test
  go tool distkit help directives
  go tool distkit help nodes
  go tool distkit help DIST_EXPLORE
  go tool distkit help power-off
  go tool distkit help tear
  go tool distkit help yield
  go tool distkit help DIST-NODE-INIT-PANIC
  go tool distkit help beforeparallel

Exit status: 0; 2 for what there is no help on.
`

func setupHelp(*flag.FlagSet) action { return runHelp }

func runHelp(_ context.Context, args []string, s streams) error {
	if len(args) == 0 {
		listCommands(s.out)
		return nil
	}
	text := helpOn(args[0])
	if text == "" {
		return fmt.Errorf("unknown topic %q%s (go tool distkit help lists the topics)", args[0], didYouMean("", args[0], helpTopics()))
	}
	if err := noArguments("help", args[1:]); err != nil {
		return err
	}
	io.WriteString(s.out, asCalled(text))
	return nil
}

// helpOn returns the help text for a topic, or "" if there is none.
func helpOn(topic string) string {
	if c := lookup(topic); c != nil {
		if w, isWordToo := needs.Lookup(topic); isWordToo {
			return c.long + "\nIt is also a word of directives:\n\n" + wordHelp(w)
		}
		return c.long
	}
	if topic == "directive" {
		topic = "directives"
	}
	for _, o := range overviews {
		if o.name == topic {
			return o.text()
		}
	}
	name, _, _ := needs.Cut(strings.TrimPrefix(topic, "//dist:")) // as copied from a test
	if w, ok := needs.Lookup(name); ok {
		return wordHelp(w)
	}
	if text := variableHelp(name); text != "" {
		return text
	}
	if text := diagnostics.Explain(diagnostics.Code(strings.ToUpper(topic))); text != "" {
		return plain(text)
	}
	if f, ok := vet.Lookup(strings.ToLower(topic)); ok {
		return plain(f.Entry())
	}
	kind, _, _ := strings.Cut(strings.Trim(topic, "[]"), ":") // as copied from a gap's line
	meanings := []string{termHelp(topic), faultHelp(topic), gapHelp(kind)}
	return strings.Join(slices.DeleteFunc(meanings, func(text string) bool { return text == "" }), "\n")
}

// overviews are the topics that list other topics.
var overviews = []struct {
	name, short string
	text        func() string
}{
	{"directives", "what //dist: comments can say", directivesHelp},
	{"env", "environment variables, such as DIST_EXPLORE", envHelp},
	{"faults", "the kinds of fault", faultsHelp},
	{"gaps", `what "not checked" and "not covered" mean`, gapsHelp},
}

func directivesHelp() string {
	var b strings.Builder
	b.WriteString(`A directive in a test's doc comment declares the cluster that the test needs:

  //dist:nodes=5 min=3 ports=raft
  func TestFailover(t *testing.T) {
      c := dist.Require(t)

Write //dist: with no spaces, followed by any of these words, each at most once:

`)
	for _, w := range needs.Words {
		summary, _, _ := strings.Cut(w.Doc, ". ")
		fmt.Fprintf(&b, "  %-18s%s\n", w.Shape, summary)
	}
	b.WriteString(`
A second // starts a comment. A directive above the package clause of a _test.go file
applies to every test in the package that does not declare its own size. To suppress
a finding of distvet, write //dist:ignore CODE REASON.

After changing a directive, run go generate ./..., or test with go tool distkit test.
Run go tool distkit help <word> for details.
`)
	return b.String()
}

func wordHelp(w needs.Word) string {
	scope := "In a test with several groups, it applies to all of them, and goes in just one directive."
	if w.OfNodes() {
		scope = "In a test with several groups, it applies per group."
	}
	option := "As an option of dist.Require, it is dist." + strings.ToUpper(w.Name[:1]) + w.Name[1:]
	if strings.HasPrefix(w.Name, needs.WordSimulate) {
		option = "dist.Require has no such option, because it is called after the test has started"
	}
	return "//dist:" + w.Shape + "\n\n" +
		wrap("", w.Doc+" "+scope) +
		"\n" + option + ".\nRun go tool distkit help directives for the other words.\n"
}

func helpTopics() []string {
	topics := commandNames()
	for _, o := range overviews {
		topics = append(topics, o.name)
	}
	for _, w := range needs.Words {
		if lookup(w.Name) == nil {
			topics = append(topics, w.Name)
		}
	}
	for _, c := range diagnostics.Codes() {
		topics = append(topics, string(c))
	}
	for _, f := range vet.Findings {
		topics = append(topics, string(f.Code))
	}
	for _, name := range append(termNames(), entryNames()...) {
		if !slices.Contains(topics, name) {
			topics = append(topics, name)
		}
	}
	return topics
}

var (
	heading  = regexp.MustCompile(`^#+ `)
	bold     = regexp.MustCompile(`^\*\*(.+?)\*\*`)
	codeSpan = regexp.MustCompile("`[^`]+`")
	link     = regexp.MustCompile(`\[([^\[\]]+)\]\([^()]+\)`)
	bullet   = regexp.MustCompile(`^ *(- )?`)
)

// plain turns an entry of the manual into text for a terminal. It knows only the Markdown that
// entries use, in which each paragraph and each item of a list is one line.
func plain(markdown string) string {
	var b strings.Builder
	code := false
	for line := range strings.Lines(markdown) {
		switch {
		case strings.HasPrefix(strings.TrimSpace(line), "```"):
			code = !code
		case strings.TrimSpace(line) == "":
			b.WriteString("\n")
		case code:
			b.WriteString("    " + line)
		default:
			line = bold.ReplaceAllString(heading.ReplaceAllString(line, ""), "$1")
			line = plainSpans(line)
			lead := bullet.FindString(line)
			b.WriteString(wrap(lead, line[len(lead):]))
		}
	}
	return b.String()
}

// plainSpans removes the markup of links and code spans.
func plainSpans(line string) string {
	return codeSpan.ReplaceAllStringFunc(link.ReplaceAllString(line, "$1"), unmark)
}

// unmark removes the backquotes of a code span. It quotes a phrase or a punctuation mark, which
// would otherwise blend into the sentence.
func unmark(span string) string {
	text := strings.Trim(span, "`")
	if (strings.Contains(text, " ") || !strings.ContainsFunc(text, unicode.IsLetter)) && !strings.Contains(text, `"`) {
		return `"` + text + `"`
	}
	return text
}

// wrap breaks a paragraph into lines. The first begins with lead, and the others are indented by
// its length.
func wrap(lead, paragraph string) string {
	const width = 88
	var b strings.Builder
	b.WriteString(lead)
	column := len(lead)
	// asCalled would miss the command if a line ended within it.
	paragraph = strings.ReplaceAll(paragraph, "go tool distkit", "go\x00tool\x00distkit")
	for i, word := range strings.Fields(paragraph) {
		word = strings.ReplaceAll(word, "\x00", " ")
		n := utf8.RuneCountInString(word)
		switch {
		case i == 0:
		case column+1+n > width:
			b.WriteString("\n" + strings.Repeat(" ", len(lead)))
			column = len(lead)
		default:
			b.WriteString(" ")
			column++
		}
		b.WriteString(word)
		column += n
	}
	return b.String() + "\n"
}

// commonCommands is how many of the commands most users need. They come first.
const commonCommands = 5

func listCommands(w io.Writer) {
	var b strings.Builder
	list := func(commands []*command) {
		for _, c := range commands {
			fmt.Fprintf(&b, "  %-12s%s\n", c.name, c.short)
		}
	}
	b.WriteString("Distkit finds bugs in concurrent and distributed Go programs. It runs tests in a\n" +
		"deterministic simulation, or against clusters of real processes.\n\nusage: go tool distkit <command> [arguments]\n\n")
	list(commands[:commonCommands])
	b.WriteString("\nMore commands:\n\n")
	list(commands[commonCommands:])
	b.WriteString("\nRun go tool distkit help <topic> for a command, the code of a diagnosis or finding, or:\n\n")
	fmt.Fprintf(&b, "  %-12s%s\n", "simulation", "trials, seeds, yields and leaks")
	for _, o := range overviews {
		fmt.Fprintf(&b, "  %-12s%s\n", o.name, o.short)
	}
	b.WriteString(`
Examples:

  go tool distkit simulate ./...                   this module's tests, with five seeds each
  go tool distkit test ./...                       all tests; nothing has to be generated first
  go tool distkit test -run TestLeader -count=10   go test flags are passed through
  go tool distkit search -for=5m ./...             look for bugs with the tests that call explore.Run
  go tool distkit report -open                     the timeline of the latest failure

Exit status: 0 on success, 1 if tests or checks failed, 2 for errors in usage or
environment.
`)
	io.WriteString(w, asCalled(b.String()))
}
