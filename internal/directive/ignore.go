package directive

import (
	"go/token"
	"regexp"
	"strings"
)

// An Ignore is the comment that silences one finding of distvet:
//
//	//dist:ignore unused the plugin asks for the cluster
type Ignore struct {
	Code     string // names the finding; "" if it is missing
	Reason   string // "" if it is missing
	Pos, End token.Pos
	NearMiss bool // the comment is not in directive form, so Go treats it as an ordinary comment
}

const ignoreWord = "ignore"

var ignoring = regexp.MustCompile(`(?i)^//\s*` + tool + `\s*:\s*` + ignoreWord + `(?:\s+(\S+))?(?:\s+(.*))?$`)

// ParseIgnore parses an ignore comment that begins at pos. text has the form of
// [go/ast.Comment.Text]. ParseIgnore returns nil for any other comment.
func ParseIgnore(pos token.Pos, text string) *Ignore {
	if !mayBeDirective(text) {
		return nil
	}
	text, _, _ = strings.Cut(strings.TrimRight(text, "\r\n"), " //") // drop a trailing comment
	m := ignoring.FindStringSubmatch(text)
	if m == nil {
		return nil
	}
	return &Ignore{
		Code: m[1], Reason: strings.TrimSpace(m[2]),
		Pos: pos, End: pos + token.Pos(len(text)),
		NearMiss: !strings.HasPrefix(text, prefix+ignoreWord),
	}
}
