package diagnostics

import (
	"cmp"
	"strings"
)

// labels rename the facts whose names in the templates would tell a reader nothing.
var labels = map[string]string{
	"allowed":       "node-limit",
	"asked":         "node-count",
	"blocked":       "blocked-call",
	"crash":         "crash-message",
	"doing":         "blocked-call",
	"elapsed":       "duration",
	"err":           "error",
	"exit":          "exit-status",
	"files-more":    "higher-limit",
	"files-node":    "log-line",
	"format":        "file-format",
	"free":          "free-space",
	"holding":       "address",
	"initfunc":      "init-function",
	"lastlog":       "log-line",
	"leak":          "details",
	"limit":         "timeout",
	"longer":        "longer-timeout",
	"mount":         "mount-point",
	"oomkills":      "count",
	"oomkills-new":  "count",
	"panic":         "panic-message",
	"pos":           "file-position",
	"procs-more":    "higher-limit",
	"recursion":     "log-line",
	"reported":      "error",
	"resolve":       "lookup-error",
	"served":        "error",
	"source":        "setting",
	"sysfiles-more": "higher-limit",
	"unconfirmed":   "log-line",
}

// labelsByPrefix override labels for the codes with a prefix. No two prefixes match the same code.
var labelsByPrefix = map[Code]map[string]string{
	"DIST-EXEC-":     {"path": "file"},
	"DIST-CONFIG-":   {"path": "config-file"},
	"DIST-MODE-":     {"source": "file-or-variable"},
	"DIST-PROGRAM-":  {"path": "package", "package": "import-path"},
	AddrExhausted:    {"source": "range"},
	BootstrapMissing: {"name": "test-name"},
	BootstrapStale:   {"name": "test-name"},
	ClusterSize:      {"allowed": "cluster-size"},
	ClusterUnfit:     {"err": "how-it-differs"},
	EngineMissing:    {"path": "engine-package"},
	EnginePlatform:   {"name": "feature"},
	LimitMachine:     {"source": "setting-or-resource"},
	SizeMachine:      {"source": "setting-or-resource"},
	TimeDeadline:     {"limit": "duration"},
	UseConflict:      {"name": "test-name"},
	UseParallel:      {"name": "test-name"},
}

// label returns the name under which the explanation of a code shows a fact.
func label(code Code, fact string) string {
	for prefix, overrides := range labelsByPrefix {
		if name, ok := overrides[fact]; ok && strings.HasPrefix(string(code), string(prefix)) {
			return name
		}
	}
	return cmp.Or(labels[fact], fact)
}
