package session

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/runtime/diagnostics"
)

// EnvDebug names the nodes that are to be debugged, separated by commas, or is "all".
const EnvDebug = "DIST_DEBUG"

var debuggable = lazy.Regexp(`^[A-Za-z][\w-]*-[1-9][0-9]*$`) // of any group

// readDebug returns the nodes that are to be debugged.
func readDebug() ([]string, error) {
	value, _ := os.LookupEnv(EnvDebug)
	var names []string
	for name := range strings.SplitSeq(value, ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		if name != "all" && !debuggable().MatchString(name) {
			return nil, diagnostics.Diagnose(diagnostics.Failure{
				Phase: diagnostics.PhaseConfig, Code: diagnostics.ConfigInvalid, Op: "find out which nodes to debug", Name: EnvDebug,
				Err: fmt.Errorf("%s=%s: %q is not the name of a node: use node-1, or a list such as node-1,node-3", EnvDebug, value, name),
			})
		}
		names = append(names, name)
	}
	return names, nil
}

// IsDebugged reports whether any node is to be debugged. The error is for an invalid value of EnvDebug.
func IsDebugged() (bool, error) {
	names, err := readDebug()
	return names != nil, err
}

// patience is what everything may take while somebody looks at it.
const patience = 24 * time.Hour

// patient is a configuration for a run with a debugger.
func patient(c *config.Config) *config.Config {
	stretched := *c
	stretched.Cluster.StartTimeout, stretched.Cluster.StopTimeout = patience, patience
	return &stretched
}

// Tell says something to whoever is at the terminal, at once: go test keeps what a
// test prints until it has ended, and then shows it only if it has failed.
func Tell(text string) {
	text = "dist: " + text + "\n"
	if tty, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
		defer tty.Close()
		if _, err := tty.WriteString(text); err == nil {
			return
		}
	}
	os.Stderr.WriteString(text)
}

// AwaitDebugger has the nodes that DIST_DEBUG names wait for a debugger. deadline is that of
// -timeout, or zero.
func AwaitDebugger(ctx context.Context, h *tenant.Tenant, deadline time.Time) error {
	if !deadline.IsZero() {
		Tell(fmt.Sprintf("-timeout expires in %v, even while you are debugging: run with -timeout=0", time.Until(deadline).Round(time.Second)))
	}
	return h.Debug(ctx)
}
