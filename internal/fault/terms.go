package fault

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"
)

// term matches the first term of a failpoint, in the syntax of go.etcd.io/gofail: conditions, an action, a value.
var term = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^((?:\d+\*|\d+(?:\.\d*)?%)*)(off|return|sleep|panic|break|print)(?:\(("[^"\\]*"|-?\d+|true|false|)\))?(->|$)`)
})

// Terms returns the terms of a failpoint in the form that gofail expects. It rejects terms that gofail would accept and then
// ignore, or crash on.
func Terms(terms string) (string, error) {
	var parsed []string
	for rest, more := strings.TrimSpace(terms), true; more; {
		m := term().FindStringSubmatch(rest)
		if m == nil {
			return "", fmt.Errorf(`gofail refuses %q: failpoint: could not parse terms; terms are such as panic, sleep(300), 10%%return("disk full") or 2*off->1*panic`, terms)
		}
		conditions, action, value := m[1], m[2], m[3]
		rest, more = rest[len(m[0]):], m[4] != ""
		if more && conditions == "" && rest != "" && rest != "off" {
			return "", fmt.Errorf("terms %q: gofail runs only the first term that applies, so %s would never happen: limit the one before it, as in 1*%s%s", terms, rest, m[0], rest)
		}
		if action == "sleep" && !isDuration(value) {
			return "", fmt.Errorf(`terms %q: sleep takes milliseconds or a duration: sleep(300), sleep("2s")`, terms)
		}
		var text strings.Builder
		for part := range strings.SplitAfterSeq(conditions, "%") {
			if strings.HasSuffix(part, "%") && !strings.Contains(part, ".") { // gofail reads an integer as a count
				part = strings.TrimSuffix(part, "%") + ".0%"
			}
			text.WriteString(part)
		}
		text.WriteString(action)
		if value != "" || action == "return" { // before "->", a bare return does nothing
			text.WriteString("(" + value + ")")
		}
		parsed = append(parsed, text.String())
	}
	return strings.Join(parsed, "->"), nil
}

func isDuration(value string) bool {
	if !strings.HasPrefix(value, `"`) {
		value += "ms"
	}
	d, err := time.ParseDuration(strings.Trim(value, `"`))
	return err == nil && d >= 0
}

// ReachedMark begins the line that a program prints when it first evaluates the terms of a failpoint. The failpoint's name
// follows. Unlike gofail's counter, the line outlasts the process.
const ReachedMark = "dist: reached failpoint "

// SameFailpoint reports whether two names mean the same failpoint. A name may have the path of
// its package before it.
func SameFailpoint(a, b string) bool {
	return strings.HasSuffix("/"+a, "/"+b) || strings.HasSuffix("/"+b, "/"+a)
}
