// Package inert makes text that dist repeats, such as a node's log or a test's name, safe to print.
// CI services keep a job's log, so secrets are masked. They also execute commands that they find
// there, so those are escaped.
package inert

import (
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/distkit/dist/internal/text/secret"
)

var (
	// GitHub Actions obeys "::error::text" after any indentation.
	leading = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^([\pZ\p{Cc}\p{Cf}]*)(::.*::)`) })
	// GitHub Actions, Azure Pipelines and TeamCity obey these commands anywhere in a line.
	anywhere = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)##(vso|teamcity)?\[`) })
)

// Text returns s with its secrets masked, with a backslash in each command of a CI service, and with ␍
// for each carriage return that would begin a line. All other text is unchanged, and so is a result of Text.
func Text(s string) string {
	s = secret.Mask(s)
	if strings.Contains(s, "\r") {
		s = strings.NewReplacer("\r\n", "\r\n", "\r", "␍").Replace(s)
	}
	if strings.Contains(s, "::") {
		s = leading().ReplaceAllString(s, `$1\$2`)
	}
	if strings.Contains(s, "##") {
		s = anywhere().ReplaceAllString(s, `##$1\[`)
	}
	return s
}

// Line is like [Text], for a part of one line: line breaks and other control characters become spaces.
func Line(s string) string {
	s = secret.Mask(s) // while its lines are apart
	return Text(strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control) {
			return ' '
		}
		return r
	}, s))
}

// JSON returns an encoding of the same value as data in which no CI service finds a command.
func JSON(data []byte) []byte {
	return anywhere().ReplaceAll(data, []byte(`##$1\u005b`))
}
