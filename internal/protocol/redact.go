package protocol

import (
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/distkit/dist/internal/text/clip"
)

// This file reduces a command to what identifies it. Replay commands depend on the result, so refine labels in Conceal.

// IDMark replaces the id of a sweep's run in texts.
const IDMark = "<id>"

const (
	maxLabel    = 64  // characters
	maxCommand  = 256 // bytes of one command that are looked at
	maxCommands = 8   // of one request
)

var patterns = sync.OnceValue(func() (p struct{ values, token *regexp.Regexp }) {
	p.values = regexp.MustCompile(`(?i)['?@]|\{"|(?:[(,=]|like) ?"|://|\$\w*\$|\S=\S|(?:auth|pass(?:word|wd)?|secret|token|session|api.?key|identified)s?[:/ ]`)
	p.token = regexp.MustCompile(`[\w+-]{3,}`)
	return p
})

// Describe returns the text that identifies some commands, with IDMark for the run's id. Replay commands depend on it. It is not
// for display, since it may have a part of an e-mail address.
func Describe(commands []Command, id string) string {
	var all []string
	for _, c := range commands[:min(len(commands), maxCommands)] {
		text := printable(strings.ReplaceAll(c.Verb, id, IDMark)) + " " + Redact(printable(strings.ReplaceAll(c.Object, id, IDMark)))
		all = append(all, strings.Join(strings.Fields(text), " "))
	}
	return strings.Join(all, "; ")
}

// printable returns the beginning of a text that consists of printable ASCII and white space.
func printable(text string) string {
	text = text[:min(len(text), maxCommand)]
	if i := strings.IndexFunc(text, func(r rune) bool { return r > '~' || r < ' ' && !unicode.IsSpace(r) }); i >= 0 {
		return text[:i]
	}
	return text
}

// Shorten cuts a label off at the length of a line.
func Shorten(label string) string { return clip.Width(label, maxLabel) }

// Redact cuts a command off where values or credentials begin, and removes the words that look generated.
func Redact(text string) string {
	p := patterns()
	text = strings.Join(strings.Fields(text), " ")
	if at := p.values.FindStringIndex(text); at != nil {
		text = text[:max(at[0], at[1]-1)] + "…"
	}
	return hideGenerated(text)
}

func hideGenerated(text string) string {
	return patterns().token.ReplaceAllStringFunc(text, func(word string) string {
		if looksGenerated(word) {
			return "…"
		}
		return word
	})
}

// looksGenerated reports whether a word has more digits or capitals than a name would, or is too long for one.
func looksGenerated(word string) bool {
	var digits, capitals, small int
	for _, r := range word {
		switch {
		case '0' <= r && r <= '9':
			digits++
		case unicode.IsUpper(r):
			capitals++
		case unicode.IsLower(r):
			small++
		}
	}
	oneRun := digits+capitals+small == len(word)
	return digits >= 3 || len(word) >= 8 && (oneRun && digits > 0 || small > 0 && 2*capitals >= small) || oneRun && len(word) >= 24
}
