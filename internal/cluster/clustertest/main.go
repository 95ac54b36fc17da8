//go:build unix

package clustertest

import (
	"os"
	"testing"
	"time"

	"github.com/distkit/dist/internal/testenv"
)

// EnvRole is the variable that makes the test binary play one of [Roles] instead of running tests.
const EnvRole = "DIST_TEST_ROLE"

// Roles has the main functions that [EnvRole] selects. Tests add theirs in init functions.
var Roles = map[string]func(){
	"program": func() { runProgram(os.Args[1], os.Args[2]) },
	"quitter": func() { os.Exit(3) },
	"sleeper": func() { time.Sleep(time.Hour) },
}

// Main plays the role that [EnvRole] names, or else runs the tests with a temporary home directory.
func Main(m *testing.M) {
	if role, ok := os.LookupEnv(EnvRole); ok {
		Roles[role]()
		os.Exit(1)
	}
	os.Setenv("GORACE", "atexit_sleep_ms=0") // otherwise each exit of a child takes a second under -race
	// Parallel tests share this registry. At most one of them may have an open owner in it.
	dir, err := os.MkdirTemp("", "cluster-")
	if err != nil {
		panic(err)
	}
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "TMPDIR"} {
		os.Setenv(name, dir)
	}
	// Several tests only wait for a timeout of 5 s, which must not keep the others from running.
	testenv.SetParallel(16)
	status := m.Run()
	os.RemoveAll(dir)
	os.Exit(status)
}
