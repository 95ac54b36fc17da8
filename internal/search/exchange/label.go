package exchange

import (
	"cmp"
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/distkit/dist/internal/search/exchange/protocol"
	"github.com/distkit/dist/internal/text/plural"
)

// Labels end up in CI logs, and a password looks like any other word. So a label contains only text that is recognized as a
// command, up to the command's first value. Replay commands depend on these patterns, so refine labels in conceal.
var patterns = sync.OnceValue(func() (p struct{ statement, line, command, handle, values, token *regexp.Regexp }) {
	// An SQL statement follows binary data, whose last byte may happen to be printable.
	p.statement = regexp.MustCompile(`(?is)^.{0,7}?[\x00-\x08].?\s*(?:/\*.*?\*/\s*)?((?:-- |(?:select|insert|update|delete|merge|with|call|create|alter|drop|truncate|lock|listen|notify|copy|savepoint|release|start|set|reset)\s)[ -~\s]*|(?:begin|commit|rollback)(?:[\s;][ -~\s]*)?)(?:[^ -~]|$)`)
	p.line = regexp.MustCompile(`^([A-Za-z]{3,9} [!-~]*<id>[!-~]*|[A-Z]{3,9} (?:/[!-~]*)?)[ -~]*\r?\n`)
	// A Redis command and its key. In a call of a script, the key follows the script's hash.
	p.command = regexp.MustCompile(`\*\d+\r\n\$\d+\r\n([A-Za-z._]+)\r\n(?:\$40\r\n[[:xdigit:]]{40}\r\n\$\d\r\n[1-9]\d*\r\n)?(?:\$\d+\r\n([!-~]+)\r\n)?`)
	p.handle = regexp.MustCompile(`(?s)\x00.{0,2}?(stmt[a-z]*_\w+)\x00`)
	p.values = regexp.MustCompile(`(?i)['?@]|\{"|(?:[(,=]|like) ?"|://|\$\w*\$|\S=\S|(?:auth|pass(?:word|wd)?|secret|token|session|api.?key|identified)s?[:/ ]`)
	p.token = regexp.MustCompile(`[\w+-]{3,}`)
	return p
})

const (
	maxLabel    = 64  // characters
	maxCommand  = 256 // bytes of one command that are looked at
	maxCommands = 8   // of one request
)

// Label describes the request in one short line of printable text.
func (e *Exchange) Label() string { return e.labelWith(e.label, conceal) }

// LabelContains reports whether text is part of the label, or of the label that earlier releases printed and tests may still name.
func (e *Exchange) LabelContains(text string) bool {
	return strings.Contains(e.Label(), text) || strings.Contains(e.labelWith(shorten(e.commands), redact), text)
}

// labelWith completes the label of the request's commands. In an unknown protocol, it guesses those, and passes them to hide.
func (e *Exchange) labelWith(label string, hide func(string) string) string {
	fallback := plural.Of(e.Size, "byte")
	switch {
	case e.Size == 0:
		fallback = "a message from the server"
	case e.encrypted:
		fallback += " of TLS"
	case e.protocol != "":
		fallback += " of " + e.protocol
	case e.hasID:
		fallback += " with " + idMark
	}
	if e.protocol == "" {
		label = gist(e.text, hide)
	}
	if label = cmp.Or(label, fallback); e.Pushed && e.Size > 0 {
		return "waiting in " + label
	}
	return label
}

// IsUnnamed reports whether the request's protocol is known, and its command is not.
func (e *Exchange) IsUnnamed() bool { return e.protocol != "" && e.commands == "" }

// describe returns the text that identifies some commands, with idMark for the run's id. Replay commands depend on it. It is not
// for display, since it may have a part of an e-mail address.
func describe(commands []protocol.Command, id string) string {
	var all []string
	for _, c := range commands[:min(len(commands), maxCommands)] {
		text := printable(strings.ReplaceAll(c.Verb, id, idMark)) + " " + redact(printable(strings.ReplaceAll(c.Object, id, idMark)))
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

// shorten cuts a label off at the length of a line.
func shorten(label string) string {
	if runes := []rune(label); len(runes) > maxLabel {
		return string(runes[:maxLabel-1]) + "…"
	}
	return label
}

// gist guesses the command in a request of an unknown protocol; "" if it finds none.
func gist(text string, hide func(string) string) string {
	p := patterns()
	var commands []string
	if m := p.line.FindStringSubmatch(text); m != nil {
		commands = append(commands, hide(m[1]))
	} else if strings.HasPrefix(text, "*") {
		for _, m := range p.command.FindAllStringSubmatch(text, maxRepeats) {
			commands = append(commands, hide(m[1]+" "+m[2]))
		}
	} else if m := p.statement.FindStringSubmatch(text); m != nil {
		commands = append(commands, hide(m[1]))
	}
	return shorten(strings.Join(commands, "; "))
}

// command returns a string that distinguishes a request from requests of other kinds, and is the same in every process; "" if
// there is none.
func command(text string) string {
	if m := patterns().handle.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return strings.Map(func(r rune) rune {
		if isLetter(r) {
			return r
		}
		return -1
	}, gist(text, redact))
}

// redact cuts a command off where values or credentials begin, and removes the words that look generated.
func redact(text string) string {
	p := patterns()
	text = strings.Join(strings.Fields(text), " ")
	if at := p.values.FindStringIndex(text); at != nil {
		text = text[:max(at[0], at[1]-1)] + "…"
	}
	return p.token.ReplaceAllStringFunc(text, func(word string) string {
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
		case isDigit(r):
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
