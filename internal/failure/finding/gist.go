package finding

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/secret"
)

var (
	date   = lazy.Regexp(`\b(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? +)?(?:\d+ )?(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec) +\d|\d:\d\d(?:\.\d+)?(?: [-+]\d{4})? (?:[AP]M|UTC|[A-Z]{2,3}T)\b`)
	quoted = lazy.Regexp(`"(?:\\.|[^"\\])*"`)
	// fileName matches the end of a path, unless that has a digit.
	fileName = lazy.Regexp(`/([A-Za-z_.-]+)(?:[:'" ]|$)`)
)

// gistWords is the length of a gist. Wrapped errors differ at their ends.
const gistWords = 48

// Gist returns the words of a message's first line that are the same each time. It drops numbers, dates, paths, quoted words,
// and text in brackets. If the line ends in a colon, the next line is included. A word of a secret becomes secretWord.
func Gist(message string) string {
	words := stableWords(message)
	if masked := secret.MaskAll(message); masked != message {
		public := stableWords(masked)
		for i, word := range words {
			if !slices.Contains(public, word) {
				words[i] = secretWord
			}
		}
	}
	return strings.Join(words, " ")
}

func stableWords(message string) []string {
	line, rest, _ := strings.Cut(strings.TrimSpace(message), "\n")
	if strings.HasSuffix(strings.TrimSpace(line), ":") {
		next, _, _ := strings.Cut(strings.TrimSpace(rest), "\n")
		line += " " + next
	}
	line = quoted().ReplaceAllStringFunc(line, func(text string) string {
		if strings.Contains(text, " ") { // a sentence, as in the body of a reply
			return " " + strings.ReplaceAll(text[1:len(text)-1], `\"`, `"`) + " "
		}
		return text
	})
	words := strings.Fields(crashlog.Gist(date().ReplaceAllString(line, "0")))
	return words[:min(len(words), gistWords)]
}

// fileNames returns the last element of each path in a message.
func fileNames(message string) (names []string) {
	for _, m := range fileName().FindAllStringSubmatch(message, -1) {
		names = append(names, m[1])
	}
	return names
}

// about makes an Identity's Detail of the names in a message; "" if none of them has a gist.
func about(names []string) string {
	if !slices.ContainsFunc(names, func(name string) bool { return Gist(name) != "" }) {
		return ""
	}
	return Detail("about", names...)
}
