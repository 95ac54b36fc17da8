package protocol

import (
	"cmp"
	"regexp"
	"strings"
	"sync"
	"unicode"
)

// This file words the labels of commands. No key depends on it.

// maxLead is how many characters may precede the table of a statement before they are abbreviated.
const maxLead = 32

// publicWords may be shown even after a word such as "auth" or "session", where any other could be a credential.
const publicWords = IDMark + `|v\d|access_token|authorize|callback|certs|change|check|code|confirm|create|delete|device|exchange|` +
	`forgot|introspect|jwks|keys|log-?in|log-?out|lookup|me|refresh|register|renew|reset|revoke|rotate|sessions?|sign-?in|sign-?out|` +
	`sign-?up|status|tokens?|update|userinfo|users?|validate|verify`

var labelPatterns = sync.OnceValue(func() (p struct{ address, public, base32 *regexp.Regexp }) {
	p.address = regexp.MustCompile(`([^\s/:?,;({]*?)(?:@|%(?:25)?40)`)
	p.public = regexp.MustCompile(`(?i)^((?:[:/](?:` + publicWords + `))+)(?:[:/?]|$)`)
	p.base32 = regexp.MustCompile(`\b[A-Z]{16,}\b`)
	return p
})

// Label returns the label of some commands, with IDMark for the run's id.
func Label(commands []Command, id string) string {
	var labels []string
	for _, c := range commands[:min(len(commands), maxCommands)] {
		for _, text := range []*string{&c.Verb, &c.Object, &c.Topic, &c.Outline.Lead, &c.Outline.Table, &c.Outline.Rest} {
			*text = strings.ReplaceAll(*text, id, IDMark)
		}
		labels = append(labels, CommandLabel(c, nil))
	}
	return JoinLabels(labels)
}

// JoinLabels returns the label of a request, given those of its commands.
func JoinLabels(labels []string) string {
	if len(labels) == 1 {
		return labels[0]
	}
	return Shorten(strings.Join(labels, "; "))
}

// CommandLabel returns as much of a command as may be shown in a line. hideMore, unless it is nil, edits the text of its object.
func CommandLabel(c Command, hideMore func(string) string) string {
	object := objectOf(c)
	if hideMore != nil {
		object = hideMore(object)
	}
	if c.Outline.Name != "" {
		object = printable(c.Outline.Name) + ": " + object
	}
	label := oneLine(printable(c.Verb) + " " + object)
	lock := c.Outline.Lock
	if short := Shorten(label); strings.Contains(short, lock) {
		return short
	}
	// The label may have a part of the clause, or all of it beyond the end of the line.
	if words := strings.Fields(lock); len(words) > 1 {
		label, _, _ = strings.Cut(label, " "+words[0]+" "+words[1])
	}
	return Shorten(label) + " " + lock
}

// objectOf returns what a command is about, without secrets.
func objectOf(c Command) string {
	o := c.Outline
	if o.Table == "" {
		return Conceal(cmp.Or(c.Topic, c.Object))
	}
	lead := o.Lead
	if len(lead) > maxLead || Conceal(lead) != oneLine(lead) {
		lead = o.Keywords
	}
	rest := Conceal(o.Rest)
	if strings.HasPrefix(o.Rest, " ") {
		rest = " " + rest
	}
	return lead + printable(o.Table) + rest
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// Conceal is like Redact, but hides all of an e-mail address and a secret in base32, and keeps publicWords.
func Conceal(text string) string {
	p := labelPatterns()
	text = text[:min(len(text), 2*maxCommand)] // an address may straddle maxCommand
	if m := p.address.FindStringSubmatchIndex(text); m != nil {
		end := m[2]
		if text[m[2]:m[3]] == IDMark {
			end = m[3]
		}
		text = text[:end] + "@"
	}
	text = oneLine(printable(text))
	shown := p.base32.ReplaceAllString(Redact(text), "…")
	at := patterns().values.FindStringIndex(text)
	if at == nil || !unicode.IsLetter(rune(text[at[0]])) {
		return shown
	}
	hidden := text[at[1]-1:]
	m := p.public.FindStringSubmatch(hidden)
	if m == nil {
		return shown
	}
	shown = strings.TrimSuffix(shown, "…") + m[1]
	if m[1] != hidden {
		shown += "…"
	}
	return shown
}
