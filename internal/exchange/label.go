package exchange

import (
	"cmp"
	"regexp"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/text/plural"
)

// Labels end up in CI logs, and a password looks like any other word. So a label has only what is recognized as a
// command, up to where its values begin. Nothing but labels and keys depends on these patterns.
var patterns = sync.OnceValue(func() (p struct{ statement, line, command, handle, values, token *regexp.Regexp }) {
	// After binary data, whose last byte may be printable by chance.
	p.statement = regexp.MustCompile(`(?is)[\x00-\x08].?\s*((?:-- |(?:select|insert|update|delete|merge|with|call|create|alter|drop|truncate|lock|listen|notify|copy|savepoint|release|start)\s|(?:begin|commit|rollback)\b)[ -~\s]*)`)
	p.line = regexp.MustCompile(`^((?:[A-Z]{3,9}|[a-z]{3,9}) [!-~]+)[ -~]*\r?\n`)
	p.command = regexp.MustCompile(`\*\d+\r\n\$\d+\r\n([A-Za-z._]+)\r\n(?:\$\d+\r\n([!-~]+)\r\n)?`)
	p.handle = regexp.MustCompile(`(?s)\x00.{0,2}?(stmt[a-z]*_\w+)\x00`)
	p.values = regexp.MustCompile(`(?i)['?{@]|[(,=] ?"|\$[a-z]*\$|\S=\S|(?:auth|pass(?:word|wd)?|secret|token|session|api.?key|identified)s?[:/ ]`)
	p.token = regexp.MustCompile(`[A-Za-z0-9+-]{8,}`)
	return p
})

// maxLabel is the length of a label, in characters.
const maxLabel = 64

// A Glossary has the statements behind the names of prepared ones, which is all that a warm connection sends.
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
	size := plural.Of(e.Size, "byte")
	switch {
	case e.Size == 0:
		size = "a message from the server"
	case e.encrypted:
		size += " of TLS"
	case e.hasID:
		size += " with " + idMark
	}
	handle, rest := findHandle(e.text)
	if g[handle] != "" && !strings.HasPrefix(rest, "\x00") {
		return "prepare " + g[handle]
	}
	return cmp.Or(g[handle], gist(e.text), size)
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

// redact cuts a command off where values or credentials begin, and removes the words that look generated.
func redact(command string) string {
	p := patterns()
	command = strings.Join(strings.Fields(command), " ")
	if at := p.values.FindStringIndex(command); at != nil {
		command = command[:max(at[0], at[1]-1)] + "…"
	}
	return p.token.ReplaceAllStringFunc(command, func(word string) string {
		if len(word) >= 24 || strings.ContainsFunc(word, isDigit) {
			return "…"
		}
		return word
	})
}
