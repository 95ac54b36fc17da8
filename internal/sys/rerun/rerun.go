// Package rerun has the shell commands, and the environment, that run a test again.
package rerun

import (
	"os"
	"runtime"
	"slices"
	"strings"
)

// initial stands in for /proc/self/environ where there is none. Linux does without it, because a simulated trial that reads the
// whole environment is cached only for that environment.
var initial []string

func init() {
	if runtime.GOOS != "linux" {
		initial = os.Environ()
	}
}

// Env returns the environment before init functions, TestMain and the test have changed it, as they will again.
func Env() []string {
	if initial != nil {
		return slices.Clone(initial)
	}
	text, err := os.ReadFile("/proc/self/environ")
	if err != nil {
		return os.Environ()
	}
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == 0 })
}
