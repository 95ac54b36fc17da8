package finding

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/crashlog"
	"github.com/distkit/dist/internal/text/testify"
)

func lazy(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

var (
	date = lazy(`\b(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? +)?(?:\d+ )?(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec) +\d|\d:\d\d(?:\.\d+)?(?: [-+]\d{4})? (?:[AP]M|UTC|[A-Z]{2,3}T)\b`)
	verb = lazy(`%[-+# 0-9.*\[\]]*[a-zA-Z%]`)
	// values matches the dumps of values with which messages of testify end.
	values = lazy(`(?:\bexpected *: |extra elements in |\{[^"]|\w\{|goroutine \d).*`)
)

// gistWords is the length of a gist. Wrapped errors differ at their ends.
const gistWords = 48

// Gist returns the words of a message's first line that are the same each time. It drops numbers, dates, paths,
// and what is in quotes or brackets. If the line ends in a colon, the next one belongs to it.
func Gist(message string) string {
	line, rest, _ := strings.Cut(strings.TrimSpace(message), "\n")
	if strings.HasSuffix(strings.TrimSpace(line), ":") {
		next, _, _ := strings.Cut(strings.TrimSpace(rest), "\n")
		line += " " + next
	}
	words := strings.Fields(crashlog.Gist(date().ReplaceAllString(line, "0")))
	return strings.Join(words[:min(len(words), gistWords)], " ")
}

// A Message is one call of a method of testing.TB.
type Message struct {
	Text   string
	Format string // "" for Error and the like
	Args   []any
}

// Sprintln returns the message of a call of Error.
func Sprintln(args ...any) Message { return Message{Text: fmt.Sprintln(args...), Args: args} }

// Sprintf returns the message of a call of Errorf.
func Sprintf(format string, args ...any) Message {
	return Message{Text: fmt.Sprintf(format, args...), Format: format, Args: args}
}

// gist returns that of the format, and of the errors and sentences among the arguments. The other arguments are
// data, such as keys.
func (m Message) gist() string {
	if plain := testify.Plain(m.Text); plain != m.Text {
		return Gist(values().ReplaceAllString(plain, ""))
	}
	parts := []string{Gist(verb().ReplaceAllString(m.Format, "0"))}
	for _, text := range m.prose() {
		parts = append(parts, Gist(text))
	}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	return cmp.Or(strings.Join(parts, " "), Gist(m.Text))
}

// prose returns the errors and sentences among the arguments.
func (m Message) prose() (texts []string) {
	for _, arg := range m.Args {
		if text, _ := arg.(string); strings.Contains(text, " ") {
			texts = append(texts, text)
		} else if _, ok := arg.(error); ok {
			texts = append(texts, fmt.Sprint(arg))
		}
	}
	return texts
}
