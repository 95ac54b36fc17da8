// Package rerun has the shell commands, and the environment, that run a test again.
package rerun

import (
	"os"
	"strings"
)

// Env returns the environment before init functions, TestMain and the test have changed it, as they will again.
func Env() []string {
	text, err := os.ReadFile("/proc/self/environ")
	if err != nil {
		return os.Environ()
	}
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == 0 })
}
