package diagnostics

import (
	"bytes"
	"strings"

	"github.com/distkit/dist/internal/text/clip"
	"github.com/distkit/dist/internal/text/secret"
)

// CommandLine is a command line for people, of a process that need not be ours:
// cut to what is readable, and without what looks like a secret, since what a
// test prints is kept in the logs of CI.
//
// What is taken for a secret: all that follows a name like password=, --token or
// Authorization: in an argument; the next argument if the name ends its own; and
// who logs in, in a URL.
func CommandLine(args []string) string {
	const most = 120 // bytes
	var b strings.Builder
	next := false
	for _, arg := range args {
		if b.Len() > 0 {
			b.WriteByte(' ')
		}
		if b.Len() > most {
			break
		}
		if next {
			if arg != "" {
				b.WriteString(secret.Placeholder)
				// The name before may have had no value, as --no-password has none.
				_, next = secret.Argument(arg)
			}
			continue
		}
		arg, next = secret.Argument(arg)
		b.WriteString(arg)
	}
	line := strings.TrimSpace(strings.ToValidUTF8(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f { // would break the line
			return ' '
		}
		return r
	}, b.String()), "\ufffd"))
	return clip.Bytes(line, most)
}

// Hide returns a text for people, or what stands for it: if it is the value of a name that is
// one of a secret's, or has secrets in it as arguments have.
func Hide(name, text []byte) []byte {
	if len(name) > 0 && secret.IsName(name) {
		return []byte(secret.Placeholder)
	}
	if bytes.IndexByte(text, ':') < 0 && bytes.IndexByte(text, '=') < 0 {
		return text
	}
	shown, _ := secret.Argument(string(text))
	return []byte(shown)
}
