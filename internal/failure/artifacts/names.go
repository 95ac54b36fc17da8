package artifacts

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Artifacts are uploaded by CI services and unpacked on any system. If either rejects a single name, all artifacts are lost.

// fileName turns the name of a test or a package into a file name that needs no quoting in a shell.
func fileName(name string) string {
	name = strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '.', r == '-', r == '_':
			return r
		}
		return '_'
	}, name)
	return shorten(portable(strings.Trim(name, ".")), 100) // the name of a run's directory adds more text around it
}

// device matches the names that Windows reserves, whatever their extension.
var device = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)^(con|conin\$|conout\$|prn|aux|nul|(com|lpt)[0-9¹²³]) *(\.|$)`)
})

// portable changes a name as little as possible: characters that some system rejects become %XX, as in a URL.
func portable(name string) string {
	var b strings.Builder
	for i := 0; i < len(name); {
		r, n := utf8.DecodeRuneInString(name[i:])
		switch {
		case strings.ContainsRune(`":<>|*?\`, r), r == utf8.RuneError, r != ' ' && !unicode.IsPrint(r), i+n == len(name) && (r == '.' || r == ' '):
			for _, c := range []byte(name[i : i+n]) {
				fmt.Fprintf(&b, "%%%02X", c)
			}
		default:
			b.WriteRune(r)
		}
		i += n
	}
	if device().MatchString(name) {
		return "_" + b.String()
	}
	return b.String()
}

// shorten replaces the middle of a name of more than limit bytes with a hash. The end has the node
// and the extension.
func shorten(name string, limit int) string {
	const tail, hash = 32, len("-01234567-")
	if len(name) <= limit {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	return strings.ToValidUTF8(fmt.Sprintf("%s-%x-%s", name[:limit-tail-hash], sum[:4], name[len(name)-tail:]), "")
}

// names holds the paths that have been handed out, in lower case: many file systems ignore case.
type names map[string]bool

// claim returns a path in dir that has not been handed out yet. If name is taken, it gets a number.
func (taken names) claim(dir, name string) string {
	ext := filepath.Ext(name)
	if ext == ".gz" { // the number goes before both extensions, so that the unpacked file keeps its own
		ext = filepath.Ext(strings.TrimSuffix(name, ext)) + ext
	}
	path := filepath.Join(dir, name)
	for n := 2; ; n++ {
		if key := strings.ToLower(strings.ToUpper(path)); !taken[key] {
			taken[key] = true
			return path
		}
		path = filepath.Join(dir, fmt.Sprintf("%s-%d%s", strings.TrimSuffix(name, ext), n, ext))
	}
}
