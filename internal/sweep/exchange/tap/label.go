package tap

import (
	"cmp"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/distkit/dist/internal/protocol"
	"github.com/distkit/dist/internal/text/plural"
)

// Labels end up in CI logs, and a password looks like any other word. So a label contains only text that is recognized as a
// command, up to the command's first value. Replay commands depend on these patterns, so refine labels in protocol.Conceal.
var patterns = sync.OnceValue(func() (p struct{ statement, line, command, handle *regexp.Regexp }) {
	// An SQL statement follows binary data, whose last byte may happen to be printable.
	p.statement = regexp.MustCompile(`(?is)^.{0,7}?[\x00-\x08].?\s*(?:/\*.*?\*/\s*)?((?:-- |(?:select|insert|update|delete|merge|with|call|create|alter|drop|truncate|lock|listen|notify|copy|savepoint|release|start|set|reset)\s)[ -~\s]*|(?:begin|commit|rollback)(?:[\s;][ -~\s]*)?)(?:[^ -~]|$)`)
	p.line = regexp.MustCompile(`^([A-Za-z]{3,9} [!-~]*<id>[!-~]*|[A-Z]{3,9} (?:/[!-~]*)?)[ -~]*\r?\n`)
	// A Redis command and its key. In a call of a script, the key follows the script's hash.
	p.command = regexp.MustCompile(`\*\d+\r\n\$\d+\r\n([A-Za-z._]+)\r\n(?:\$40\r\n[[:xdigit:]]{40}\r\n\$\d\r\n[1-9]\d*\r\n)?(?:\$\d+\r\n([!-~]+)\r\n)?`)
	p.handle = regexp.MustCompile(`(?s)\x00.{0,2}?(stmt[a-z]*_\w+)\x00`)
	return p
})

// Label describes the request in one short line of printable text, which tells it from the service's other commands.
func (e *Exchange) Label() string { return e.labelWith(e.wording.String()) }

// Name is like Label, but may be the same for different commands. Replay commands depend on it.
func (e *Exchange) Name() string { return e.labelWith(e.label) }

// A wording is the result of protocol.Wording.
type wording struct {
	line, whole string
	twins       *twins // nil if the tap has seen too many lines
}

// twins are the first two different commands that a tap has seen with one line.
type twins struct {
	first  string
	second atomic.Pointer[string]
}

func (w wording) String() string {
	switch {
	case w.twins == nil || w.twins.second.Load() == nil:
		return w.line
	case w.whole == w.twins.first:
		return w.line + protocol.TellApart(w.whole, *w.twins.second.Load())
	}
	return w.line + protocol.TellApart(w.whole, w.twins.first)
}

// word returns the wording of some commands. The tap's mu is held.
func (t *Tap) word(commands []protocol.Command, id string) (w wording) {
	w.line, w.whole = protocol.Wording(commands, id)
	switch w.twins = t.twins[w.line]; {
	case w.twins == nil && len(t.twins) < MaxExchanges:
		w.twins = &twins{first: w.whole}
		t.twins[w.line] = w.twins
	case w.twins != nil && w.whole != w.twins.first:
		w.twins.second.CompareAndSwap(nil, new(w.whole))
	}
	return w
}

// LabelContains reports whether text is part of the label.
func (e *Exchange) LabelContains(text string) bool { return strings.Contains(e.Label(), text) }

// labelWith completes the label of the request's commands. In an unknown protocol, it guesses those.
func (e *Exchange) labelWith(label string) string {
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
		label = gist(e.text, protocol.Conceal)
	}
	if label = cmp.Or(label, fallback); e.Pushed && e.Size > 0 {
		return "waiting in " + label
	}
	return label
}

// IsUnnamed reports whether the request's protocol is known, and its command is not.
func (e *Exchange) IsUnnamed() bool { return e.protocol != "" && e.commands == "" }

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
	return protocol.Shorten(strings.Join(commands, "; "))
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
	}, gist(text, protocol.Redact))
}
