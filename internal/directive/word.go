package directive

import (
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/text/spelling"
	"github.com/distkit/dist/requirement"
)

var wordList = func() string {
	var shapes []string
	for _, w := range needs.Words {
		shapes = append(shapes, w.Shape)
	}
	return strings.Join(shapes, ", ")
}()

// check reads one word strictly. It returns the word's name, and what is wrong
// with it if anything is.
func check(text string) (name, msg string, code Code) {
	name, value, hasValue := needs.Cut(text)
	w, ok := needs.Lookup(name)
	switch {
	case !ok:
		return "", fmt.Sprintf("%q is not a word of a dist directive", text), UnknownWord
	case name == needs.WordSimulate && hasValue:
		return name, text + ": write simulate, or simulate=only", BadValue
	case !w.HasValue() && hasValue:
		return name, fmt.Sprintf("%s: the word %s has no value", text, name), BadValue
	case w.HasValue() && !hasValue:
		return name, fmt.Sprintf("%s has no value: write %s without spaces", name, w.Shape), BadValue
	}
	if err := w.Read(new(requirement.Requirement), value); err != nil {
		return name, err.Error(), BadValue
	}
	return name, "", ""
}

// set puts a word that check has found right into r.
func set(r *requirement.Requirement, text string) {
	name, value, _ := needs.Cut(text)
	w, _ := needs.Lookup(name)
	w.Read(r, value)
}

// repair guesses what the first of words was meant to be. It returns the right
// word and how many of words it replaces: words belong together if an = or a
// comma between them was torn off. "" if there is no good guess.
func repair(words []lexeme) (fixed string, n int) {
	s, n := words[0].text, 1
	glue := func() {
		for n < len(words) && (strings.ContainsAny(s[len(s)-1:], "=:,") || strings.ContainsAny(words[n].text[:1], "=:,")) {
			s += words[n].text
			n++
		}
	}
	glue()
	if !strings.ContainsAny(s, "=:") && n < len(words) {
		// "nodes 3": the next word is the value, unless it is a word itself.
		if w, ok := nearest(s); ok && w.HasValue() {
			if _, msg, _ := check(words[n].text); msg != "" && !strings.ContainsAny(words[n].text, "=:") {
				s += "=" + words[n].text
				n++
				glue()
			}
		}
	}
	if fixed, ok := repairWord(s); ok {
		return fixed, n
	}
	if n > 1 {
		if fixed, ok := repairWord(words[0].text); ok {
			return fixed, 1
		}
	}
	return "", 1
}

func repairWord(s string) (string, bool) {
	s = strings.Trim(s, ",;.")
	s = strings.TrimLeft(s, "-")
	name, value := s, ""
	if i := strings.IndexAny(s, "=:"); i >= 0 {
		name, value = s[:i], strings.TrimLeft(s[i:], "=:")
	}
	w, ok := nearest(name)
	if !ok {
		return "", false
	}
	if !w.HasValue() {
		switch value {
		case "", "true", "yes", "1":
			return w.Name, true
		}
		return "", false
	}
	value = strings.Trim(value, "\"'`")
	switch w.Name {
	case needs.WordNodes, needs.WordMin:
		value = strings.TrimPrefix(value, "+")
		if t := strings.TrimLeft(value, "0"); t != "" {
			value = t
		}
	case needs.WordTimeout:
		value = strings.TrimPrefix(value, "+")
		if value != "" && strings.TrimLeft(value, "0123456789") == "" {
			value += "s"
		}
	}
	fixed := w.Name + "=" + value
	if _, msg, _ := check(fixed); msg != "" {
		return "", false
	}
	return fixed, true
}

// nearest finds the word that name was meant to be.
func nearest(name string) (needs.Word, bool) {
	var names []string
	for _, w := range needs.Words {
		if w.Name != needs.WordLateNodes { // a guess is about the part before the =
			names = append(names, w.Name)
		}
	}
	return needs.Lookup(Nearest(name, names))
}

// Nearest returns the one of names that name was meant to be: the same but for case,
// or for a slip or two of the fingers. It is "" if none is near.
func Nearest(name string, names []string) string {
	best, distance := spelling.Closest(name, names)
	if distance > 2 || distance > 1 && min(len(best), len(name)) < 4 {
		return ""
	}
	return best
}
