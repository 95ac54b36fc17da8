package program

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

var (
	runsScript     = lazy.Regexp(`^(ba|da)?sh -[a-z]*c$`)
	readsName      = lazy.Regexp(`\$\{?0`)
	readsArguments = lazy.Regexp(`\$\{?[@*1-9]|\bgetopts\b`)
)

// lostInShell returns the name of a flag that follows the script of "sh -c", and that the script never reads. It returns "" if there
// is none. The shell would say nothing, and a test would pass with the wrong settings.
func lostInShell(argv []string) string {
	if len(argv) < 4 || !runsScript().MatchString(filepath.Base(argv[0])+" "+argv[1]) {
		return ""
	}
	script, name, args := argv[2], argv[3], argv[4:] // "$@" lacks the script's name
	var unread []string
	if !readsName().MatchString(script) {
		unread = append(unread, name)
	}
	if !readsArguments().MatchString(script) {
		unread = append(unread, args...)
	}
	i := slices.IndexFunc(unread, isNamedFlag)
	if i < 0 {
		return ""
	}
	flag, _, _ := strings.Cut(unread[i], "=") // the value may be a secret
	return flag
}

// isNamedFlag reports whether an argument is a flag other than "-" and "--", which people pass as a script's name.
func isNamedFlag(arg string) bool { return strings.HasPrefix(arg, "-") && strings.Trim(arg, "-") != "" }
