package goflags

import (
	"runtime/debug"
	"strings"

	"github.com/distkit/dist/internal/sys/simulated"
)

// Recorded returns a setting of this binary's build, such as "-tags", or "" if it has none. It leaves out the tag that dist adds
// for a simulation.
func Recorded(key string) string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, s := range info.Settings {
		switch {
		case s.Key != key:
		case key == "-tags" && simulated.On:
			return strings.TrimSuffix(strings.TrimSuffix(s.Value, simulated.Tag), ",")
		default:
			return s.Value
		}
	}
	return ""
}
