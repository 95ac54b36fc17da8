package protocol

import (
	"fmt"
	"strings"
	"unicode"
)

// This file reduces a command to what stays the same if a test gives its schema, tables or keys new names in each process.

// maxFormWords is how many words of a statement are counted. A Shape is cut off at a size, so its end depends on the names.
const maxFormWords = 32

// Form returns a text for some commands that has no name of a schema, a table, a key or a path; "" if there are none. Of a statement,
// it has the first keyword, the lock and the number of words. Replay commands depend on it.
func Form(commands []Command) string {
	var forms []string
	for _, c := range commands[:min(len(commands), maxCommands)] {
		form := c.Verb
		if isStatement := c.Verb == "" || c.Outline.Shape != ""; isStatement {
			keyword := strings.TrimSuffix(c.Object, strings.TrimLeftFunc(c.Object, unicode.IsLetter))
			form = fmt.Sprintf("%s %s %s %d", c.Verb, keyword, c.Outline.Lock, min(len(strings.Fields(c.Outline.Shape)), maxFormWords))
		}
		forms = append(forms, form)
	}
	return strings.Join(forms, "; ")
}
