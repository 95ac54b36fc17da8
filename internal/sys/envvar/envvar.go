// Package envvar lists the environment variables that dist reads, apart from those that override a key of distributed.toml.
// distkit help and the manual explain them from this list, and package config finds their misspellings.
package envvar

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/spelling"
)

// A Variable is one that users set.
type Variable struct {
	Name  string
	Value string // the form of its value: "DURATION"
	Doc   string // in Markdown, without links; the first sentence is a summary
}

// Table has the variables that users set, the most common ones first.
var Table = []Variable{
	{"DIST_EXPLORE", "DURATION",
		"Search for this long, such as `1m`. Each test that calls `explore.Run`, or is simulated, runs new trials until one fails or the time is up."},
	{"DIST_SEED", "N",
		"Repeat a run's random choices. It seeds a search's first trial, a simulation, the nemesis and workloads. A failure prints its seed."},
	{"DIST_SIMULATE", "MODE",
		"Choose which tests are simulated. `all`: every test that needs a cluster. `off`: none. `on`: all searches too, and a test that cannot be simulated fails. `twice` and `all,twice` also check that each trial repeats exactly. By default, the word `simulate` in a test's directive decides."},
	{"DIST_DEBUG", "NODES",
		"Make nodes wait for a debugger. Write `node-2`, a list such as `node-1,node-3`, or `all`."},
	{"DIST_EXPLORE_FAILURES", "N",
		"Stop a search after N different failures. The default is 1."},
	{"DIST_EXPLORE_PARALLEL", "N",
		"Run N trials at once. By default, the number adapts to the machine."},
	{"DIST_EXPLORE_SHRINK", "DURATION",
		"Limit the time for shrinking a failure. Under `DIST_EXPLORE`, the default is 90 s to 5 minutes, depending on the trial. With `0`, failures are neither saved nor shrunk."},
	{"DIST_SEED_SHRUNK", "TEXT",
		"With `DIST_SEED`, run only the yields and variations that a failure of a simulated test needs. Copy the value from the failure's replay command."},
	{"DIST_SEED_FROM", "GO/ARCH",
		"With `DIST_SEED`, the Go version and architecture on which the trial failed. If the trial now passes, dist says that the replay diverged."},
	{"DIST_SEED_OMIT", "TESTS",
		"With `DIST_SEED`, leave exactly these subtests out of the trial. A replay command has their names, separated by spaces."},
	{"DIST_WITH", "LIST",
		"Add rare variations to simulated tests, such as `long-stall`. They apply to the seed in `DIST_SEED`, or else to every second seed."},
	{"DIST_WITHOUT", "LIST",
		"Switch variations of simulated tests off, such as `pause,short-read`."},
	{"DIST_KNOWN", "FILE",
		"Accept the failures of simulated tests that this file lists. A relative name starts at the root of the module."},
	{"DIST_CRASH", "all|DIR",
		"Choose what a storage sweep verifies. `all` makes `Crashes` and `DiskErrors` leave nothing out to save time. A directory, which a failure prints, is the one state to verify."},
	{"DIST_EXCHANGE", "all|RUN",
		"Choose what a sweep of a service runs. `all` makes `Exchanges` and `Interleavings` go on after a failure. Any other value, which a failure prints, is the one run to replay."},
	{"DIST_CONFIG", "FILE",
		"Read this file instead of `distributed.toml`. `/dev/null` selects the defaults."},
	{"DIST_ENGINE_DOCKER", "FILE",
		"Use a prebuilt engine for containers. That is for machines without the go command."},
	{"DIST_ENGINE_KUBERNETES", "FILE",
		"Use a prebuilt engine for pods. That is for machines without the go command."},
}

// private has the variables that dist sets for its nodes and tests. A program's configuration cannot use their names, so adding
// one may reject a configuration that was valid.
var private = []string{"DIST_COVERDIR", "DIST_DEPTH", "DIST_NODE", "DIST_OWNER", "DIST_REAPER", "DIST_REPORT", "DIST_RUN_ID"}

// Names returns the names in Table.
func Names() (names []string) {
	for _, v := range Table {
		names = append(names, v.Name)
	}
	return names
}

// IsReserved reports whether dist has a use for a variable, other than overriding a key of distributed.toml.
func IsReserved(name string) bool {
	return slices.Contains(Names(), name) || slices.Contains(private, name) || strings.HasPrefix(name, "DIST_ENGINE_")
}

// Meant returns the variable of Table that an unknown name probably stands for, or "". Other tools have DIST_ variables too, so
// the name has to be close: DIST_EXPLOER, DIST_SIMULATION, DIST_EXPLORE_TIME or DIST_SHRINK.
func Meant(name string) (meant string) {
	word := strings.TrimPrefix(name, "DIST_")
	var words []string
	for _, v := range Table {
		words = append(words, strings.TrimPrefix(v.Name, "DIST_"))
	}
	if near := spelling.Nearest(word, words); near != "" {
		return "DIST_" + near
	}
	for _, v := range Table {
		if strings.HasPrefix(name, v.Name+"_") || strings.HasPrefix(v.Name, "DIST_EXPLORE_") && strings.HasSuffix(v.Name, "_"+word) {
			return v.Name
		}
	}
	return ""
}
