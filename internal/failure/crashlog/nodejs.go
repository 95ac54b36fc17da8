package crashlog

import (
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

var (
	nodeBanner = lazy.Regexp(`^\w*Error(?: \[\w+\])?(?::|$)`)
	nodeFrame  = lazy.Regexp(`^    at (?:async )?(?:(.+?) \()?(?:file://)?(.+):(\d+):\d+\)?(?: \{)?$`)
)

// nodeError reads an error that has ended Node.js, which then prints its version.
func nodeError(lines []string, i int, _ entry) (entry, bool) {
	if !nodeBanner().MatchString(lines[i]) {
		return entry{}, false
	}
	var frames []frame
	for k := i + 1; k < min(len(lines), i+2*dumpHead) && !nodeBanner().MatchString(lines[k]); k++ {
		if f := nodeFrame().FindStringSubmatch(lines[k]); f != nil {
			frames = append(frames, frame{f[1], f[2], f[3], strings.HasPrefix(f[2], "node:") || strings.Contains(f[2], "/node_modules/")})
		}
		if strings.HasPrefix(lines[k], "Node.js v") {
			// It has no Site, which would change the Signature that saved plans have.
			return entry{Cause: Cause{Message: lines[i], Calls: calls(frames), From: i}, rank: crash, end: k + 1}, true
		}
	}
	return entry{}, false
}
