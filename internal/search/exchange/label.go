package exchange

import (
	"cmp"
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/distkit/dist/internal/text/plural"
)

// Labels end up in CI logs, and a password looks like any other word. So a label contains only text that is recognized as a
// command, up to the command's first value. A sweep also works if none of these patterns match.
var patterns = sync.OnceValue(func() (p struct{ statement, line, command, handle, values, token *regexp.Regexp }) {
	// An SQL statement follows binary data, whose last byte may happen to be printable.
	p.statement = regexp.MustCompile(`(?is)^.{0,7}?[\x00-\x08].?\s*(?:/\*.*?\*/\s*)?((?:-- |(?:select|insert|update|delete|merge|with|call|create|alter|drop|truncate|lock|listen|notify|copy|savepoint|release|start|set|reset)\s)[ -~\s]*|(?:begin|commit|rollback)(?:[\s;][ -~\s]*)?)(?:[^ -~]|$)`)
	p.line = regexp.MustCompile(`^([A-Za-z]{3,9} [!-~]*<id>[!-~]*|[A-Z]{3,9} (?:/[!-~]*)?)[ -~]*\r?\n`)
	// A Redis command and its key. In a call of a script, the key follows the script's hash.
	p.command = regexp.MustCompile(`\*\d+\r\n\$\d+\r\n([A-Za-z._]+)\r\n(?:\$40\r\n[[:xdigit:]]{40}\r\n\$\d\r\n[1-9]\d*\r\n)?(?:\$\d+\r\n([!-~]+)\r\n)?`)
	p.handle = regexp.MustCompile(`(?s)\x00.{0,2}?(stmt[a-z]*_\w+)\x00`)
	p.values = regexp.MustCompile(`(?i)['?@]|\{"|(?:[(,=]|like) ?"|://|\$[a-z]*\$|\S=\S|(?:auth|pass(?:word|wd)?|secret|token|session|api.?key|identified)s?[:/ ]`)
	p.token = regexp.MustCompile(`[\w+-]{3,}`)
	return p
})

// maxLabel is the maximum length of a label, in characters.
const maxLabel = 64

// A Glossary maps the names of prepared statements to their text. A warm connection sends only the name.
type Glossary map[string]string

// Learn adds the statements that a recording prepares.
func (g Glossary) Learn(r *Recording) {
	for _, e := range r.Exchanges {
		if handle, rest := findHandle(e.text); handle != "" && g[handle] == "" && len(g) < MaxExchanges && !strings.HasPrefix(rest, "\x00") {
			g[handle] = gist("\x00" + rest)
		}
	}
}

func findHandle(text string) (handle, rest string) {
	if !strings.Contains(text, "stmt") { // much quicker than the pattern
		return "", ""
	}
	m := patterns().handle.FindStringSubmatchIndex(text)
	if m == nil {
		return "", ""
	}
	return text[m[2]:m[3]], text[m[1]:]
}

// Label describes a request in one short line of printable text.
func (g Glossary) Label(e *Exchange) string {
	fallback := plural.Of(e.Size, "byte")
	if bindsUnnamed(e.text) {
		fallback = "execute the unnamed statement"
	}
	switch {
	case e.Size == 0:
		fallback = "a message from the server"
	case e.encrypted:
		fallback += " of TLS"
	case e.hasID:
		fallback += " with " + idMark
	}
	handle, rest := findHandle(e.text)
	if e.Pushed && e.Size > 0 {
		return "waiting in " + cmp.Or(g[handle], gist(e.text), fallback)
	}
	if g[handle] != "" && !strings.HasPrefix(rest, "\x00") {
		return "prepare " + g[handle]
	}
	return cmp.Or(g[handle], gist(e.text), fallback)
}

// bindsUnnamed reports whether a request is PostgreSQL's Bind of the statement that its connection has just sent,
// as lib/pq does for each query with arguments.
func bindsUnnamed(text string) bool {
	return len(text) > 7 && text[:2] == "B\x00" && text[5:7] == "\x00\x00"
}

// gist returns the command in a request; "" if it has none.
func gist(text string) string {
	p := patterns()
	var commands []string
	if m := p.line.FindStringSubmatch(text); m != nil {
		commands = append(commands, redact(m[1]))
	} else if strings.HasPrefix(text, "*") {
		for _, m := range p.command.FindAllStringSubmatch(text, maxRepeats) {
			commands = append(commands, redact(m[1]+" "+m[2]))
		}
	} else if m := p.statement.FindStringSubmatch(text); m != nil {
		commands = append(commands, redact(m[1]))
	}
	label := []rune(strings.Join(commands, "; "))
	if len(label) > maxLabel {
		label = append(label[:maxLabel-1], '…')
	}
	return string(label)
}

// command returns a string that distinguishes a request from requests of other kinds, and is the same in every process; "" if
// there is none.
func command(text string) string {
	if handle, _ := findHandle(text); handle != "" {
		return handle
	}
	return strings.Map(func(r rune) rune {
		if isLetter(r) {
			return r
		}
		return -1
	}, gist(text))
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
