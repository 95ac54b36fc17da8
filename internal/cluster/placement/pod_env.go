package placement

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/text/secret"
)

// alwaysPassed are the variables that are sent to pods regardless of pass_env: dist's own, and the Go runtime's.
var alwaysPassed = []string{"DIST_*", "GODEBUG", "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GORACE", "GOTRACEBACK"}

// loggedSecrets has the names of the secret-looking variables that have been logged.
var loggedSecrets sync.Map

// PodEnvironment returns the part of env that is sent to pods. Without pass_env, it logs each variable
// that looks like a secret the first time that it is sent.
func PodEnvironment(env []string, settings config.Kubernetes) []string {
	env = engine.Elsewhere(env)
	if settings.PassEnv != nil {
		return passed(env, slices.Concat(alwaysPassed, *settings.PassEnv))
	}
	names := slices.DeleteFunc(secretNames(env), func(name string) bool {
		_, logged := loggedSecrets.LoadOrStore(name, true)
		return logged
	})
	if len(names) > 0 {
		fmt.Fprintf(os.Stderr, "dist: variables that look like secrets are sent to the pods: %s; list the ones that nodes need in pass_env of [kubernetes] in distributed.toml\n", strings.Join(names, ", "))
	}
	return env
}

// passed returns the variables that match one of the patterns of pass_env. The result is never
// nil, which would mean the environment of this process to package program.
func passed(env, patterns []string) []string {
	kept := []string{}
	for _, v := range env {
		name, _, _ := strings.Cut(v, "=")
		if slices.ContainsFunc(patterns, func(pattern string) bool {
			prefix, wild := strings.CutSuffix(pattern, "*")
			return name == pattern || wild && strings.HasPrefix(name, prefix)
		}) {
			kept = append(kept, v)
		}
	}
	return kept
}

// secretNames returns the sorted names of the variables that look like secrets.
func secretNames(env []string) (names []string) {
	for _, v := range env {
		if name, value, _ := strings.Cut(v, "="); secret.IsVariable(name, value) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
