package point

import (
	"regexp"
	"strings"
	"sync"
)

var (
	counter = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[0-9a-fA-F]*[0-9][0-9a-fA-F]*`) })
	// randomHex matches a UUID, in which a group may have no digit, and a long hexadecimal number.
	randomHex = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`[[:xdigit:]]{8}([-_][[:xdigit:]]{4}){3}[-_][[:xdigit:]]{12}|[[:xdigit:]]{8,}`)
	})
	word = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[[:alnum:]]+`) })
	// randomName matches a word with an uppercase letter after its first character, and a lowercase letter.
	randomName = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`[[:alnum:]]*([a-z][[:alnum:]]*[A-Z]|[[:alnum:]][A-Z][[:alnum:]]*[a-z])[[:alnum:]]*`)
	})
)

// Pattern returns the pattern of a path. Numbers and random names become *, so that all segments of a
// log have one pattern, which also fits another node and another run.
func Pattern(path string) string {
	path = strings.NewReplacer("*", "?", "[", "?", `\`, "?").Replace(path)
	path = word().ReplaceAllStringFunc(randomName().ReplaceAllString(randomHex().ReplaceAllString(path, "*"), "*"), func(w string) string {
		// "segment12" and "sha256sum" are names, but ULIDs and other encodings are long, or have digits all over.
		if runs := len(counter().FindAllString(w, 2)); runs > 1 || runs == 1 && len(w) >= 16 {
			return "*"
		}
		return counter().ReplaceAllString(w, "*")
	})
	for strings.Contains(path, "**") {
		path = strings.ReplaceAll(path, "**", "*")
	}
	return path
}
