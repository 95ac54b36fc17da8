package distkit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sim/support"
)

// maxProgramNames keeps the programs that cannot be simulated on one line.
const maxProgramNames = 5

// checkSimulation reports whether trials can be simulated. It never fails, because a search can use real processes instead.
func checkSimulation(c *check, cfg *config.Config, goos, goarch, goVersion string) *check {
	if goVersion == "" {
		return c.warn("needs a working go command")
	}
	if err := support.Platform(goos, goarch, goVersion); err != nil {
		return c.warn("%v", err)
	}
	var names []string
	for name, p := range cfg.Programs {
		if support.Program(p) != nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if more := len(names) - maxProgramNames; more > 0 {
		names = append(names[:maxProgramNames], fmt.Sprintf("and %d more", more))
	}
	if len(names) > 0 {
		c.Details = []string{"programs that cannot be simulated: " + strings.Join(names, ", ")}
	}
	return c.ok("available with %s on %s/%s", goVersion, goos, goarch)
}
