package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/envvar"
)

// This file decides which variables leave this machine. No name shows that a variable is harmless, so each has to be asked for.

// runtimeVariables configure the Go runtime.
var runtimeVariables = []string{"GODEBUG", "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GORACE", "GOTRACEBACK"}

// PodEnvironment returns the part of env that is sent to pods: the variables that match a pattern of pass_env, dist's own, and
// the Go runtime's. The result is never nil, which would mean the environment of this process to package program.
func PodEnvironment(env, patterns []string) []string {
	kept := []string{}
	for _, v := range engine.Elsewhere(env) {
		if name, _, _ := strings.Cut(v, "="); isSent(name, patterns) {
			kept = append(kept, v)
		}
	}
	return kept
}

func isSent(name string, patterns []string) bool {
	return envvar.IsReserved(name) || slices.Contains(runtimeVariables, name) || matches(name, patterns)
}

// matches reports whether a name is in a list, in which a name that ends in * is a prefix.
func matches(name string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		return name == pattern || isPrefix && strings.HasPrefix(name, prefix)
	})
}

// maxWithheld is how many names Withheld lists.
const maxWithheld = 20

// ambient are variables that shells, desktops, the go command and CI services set by the dozen. Nodes rarely need them.
var ambient = []string{
	"_*", "ACTIONS_*", "CGO_*", "CI_*", "DBUS_*", "DISPLAY", "GITHUB_*", "GO111MODULE", "GOCACHE", "GOFLAGS", "GOMODCACHE", "GOPATH",
	"GOPROXY", "GOROOT*", "GOTOOLCHAIN", "GOWORK", "LC_*", "LESS*", "LOGNAME", "LS_COLORS", "OLDPWD", "RUNNER_*", "SHELL", "SHLVL",
	"SSH_*", "TERM*", "XDG_*",
}

// Withheld returns a sentence that names the variables of env that pods do not get, and says how to send them; "" if there are
// none. It lists first those that the text of a failure mentions.
func Withheld(env, patterns []string, failure string) string {
	var names []string
	for _, v := range engine.Elsewhere(env) {
		name, _, _ := strings.Cut(v, "=")
		if name != "" && !isSent(name, patterns) && !config.IsOverride(name) && !strings.HasPrefix(name, "_DIST_") {
			names = append(names, name)
		}
	}
	if names == nil {
		return ""
	}
	words := strings.FieldsFunc(failure, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	ranks := make(map[string]int)
	for _, name := range names {
		if len(name) > 1 && slices.Contains(words, name) {
			ranks[name] = -1
		} else if matches(name, ambient) {
			ranks[name] = 1
		}
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(ranks[a]-ranks[b], strings.Compare(a, b)) })
	list := strings.Join(names[:min(len(names), maxWithheld)], ", ")
	if more := len(names) - maxWithheld; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("these variables were withheld from the pods: %s; if one is needed there, add it to pass_env of [kubernetes] in distributed.toml", list)
}
