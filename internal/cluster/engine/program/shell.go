package program

import (
	"path/filepath"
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
	script := argv[2]
	for i, arg := range argv[3:] {
		isRead := readsArguments().MatchString(script)
		if i == 0 { // it is the script's name, which "$@" lacks
			isRead = readsName().MatchString(script)
		}
		if strings.HasPrefix(arg, "-") && strings.Trim(arg, "-") != "" && !isRead {
			name, _, _ := strings.Cut(arg, "=") // the value may be a secret
			return name
		}
	}
	return ""
}
