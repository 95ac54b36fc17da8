package distkit

import (
	"context"
	"flag"
	"fmt"
	"io"
	"strings"

	"github.com/distkit/dist/analyzer"
	"github.com/distkit/dist/runtime/diagnostics"
)

const helpHelp = `usage: go tool distkit help [command | code]

Explains a command, the code of a diagnosis, or a finding of distvet. Without an
argument, lists the commands.

Examples:

  go tool distkit help
  go tool distkit help test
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
		return unknownCommand(args[0])
	}
	if err := noArguments("help", args[1:]); err != nil {
		return err
	}
	io.WriteString(s.out, asCalled(text))
	return nil
}

// helpOn is the text on a command, a diagnosis or a finding; "" if there is none.
func helpOn(topic string) string {
	if c := lookup(topic); c != nil {
		return c.long
	}
	if text := diagnostics.Explain(diagnostics.Code(strings.ToUpper(topic))); text != "" {
		return wrap(text)
	}
	if f, ok := analyzer.Lookup(strings.ToLower(topic)); ok {
		return wrap(f.Entry())
	}
	return ""
}

func helpTopics() []string {
	topics := commandNames()
	for _, c := range diagnostics.Codes() {
		topics = append(topics, string(c))
	}
	for _, f := range analyzer.Findings {
		topics = append(topics, string(f.Code))
	}
	return topics
}

// wrap breaks the paragraphs and the items of lists in Markdown, each of which has a
// line, for terminals. Code stays as it is.
func wrap(text string) string {
	const width = 88
	var b strings.Builder
	code := false
	for line := range strings.Lines(text) {
		fence := strings.HasPrefix(line, "```")
		code = code != fence
		if code || fence {
			b.WriteString(line)
			continue
		}
		indent := len(line) - len(strings.TrimLeft(line, " -"))
		column := indent
		b.WriteString(line[:indent])
		for i, word := range strings.Fields(line) {
			if i == 0 && word == "-" {
				continue
			}
			switch n := len([]rune(word)); {
			case column == indent:
				column += n
			case column+1+n > width:
				b.WriteString("\n" + strings.Repeat(" ", indent))
				column = indent + n
			default:
				b.WriteString(" ")
				column += 1 + n
			}
			b.WriteString(word)
		}
		b.WriteString("\n")
	}
	return b.String()
}

func listCommands(w io.Writer) {
	io.WriteString(w, asCalled("Distkit runs tests against clusters of real processes.\n\nusage: go tool distkit <command> [arguments]\n\n"))
	for _, c := range commands {
		fmt.Fprintf(w, "  %-12s%s\n", c.name, c.short)
	}
	io.WriteString(w, asCalled(`
Run go tool distkit help <command> for details. Examples:

  go tool distkit test ./...                       all tests; nothing has to be generated first
  go tool distkit test -only -v ./...              the tests that need clusters, with each decision
  go tool distkit test -run TestLeader -count=10   go test flags are passed through
  go tool distkit test -mode=off ./...             all other tests; those that need clusters are skipped, and counted
  go tool distkit plan ./...                       which tests need clusters, and what dist would do here
  go tool distkit up etcd -nodes 3                 a cluster for all tests that need one, until it is taken down
  go tool distkit doctor                           check whether this machine can run clusters

Exit status: 0 on success, 1 if tests or checks failed, 2 for errors in usage or
environment.
`))
}
