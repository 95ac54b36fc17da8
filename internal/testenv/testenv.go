// Package testenv adapts dist's own tests to the environment that runs them. Only tests
// import it. The name and the idea are those of internal/testenv in the Go tree.
package testenv

import (
	"crypto/rand"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"testing"
)

// Extended reports whether DISTKIT_TEST_EXTENDED selects the extended tests. These are the slow
// ones: they build binaries, search, or wait for timeouts. Plain go test runs only the unit tests
// and a few tests on real processes for each feature, and .ci/run runs both tiers.
func Extended() bool {
	on, _ := strconv.ParseBool(os.Getenv("DISTKIT_TEST_EXTENDED"))
	return on
}

// NeedExtended skips the test unless [Extended] is true. Call it first, before t.Parallel and
// before building a fixture, so that a skipped test costs nothing. Do not call it in a test that
// a quick test runs as a child process: it would be skipped there, too.
func NeedExtended(t testing.TB) {
	t.Helper()
	if !Extended() {
		t.Skip("extended test: set DISTKIT_TEST_EXTENDED=1")
	}
}

// LazyGC is a variable for the go command and its tools. They do not live long enough to need
// much garbage collection, and this saves about a tenth of their CPU time.
const LazyGC = "GOGC=400"

// UseLazyGC applies [LazyGC] to this process and its children. It is for packages whose tests mostly
// parse and type-check, and do not measure memory.
func UseLazyGC() {
	debug.SetGCPercent(400)
	os.Setenv("GOGC", "400")
}

// AllowInterrupt lets SIGINT reach the processes that are started from now on.
//
// A shell starts a background job with SIGINT ignored, and children inherit that. They do
// not inherit a handler, so this installs one that drops the signal.
func AllowInterrupt() {
	if signal.Ignored(os.Interrupt) {
		signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	}
}

// SetParallel raises the default of -parallel to n, for packages whose tests mostly wait. Call it
// before the flags are parsed, from TestMain or an init function.
func SetParallel(n int) {
	testing.Init()
	flag.Lookup("test.parallel").Value.Set(strconv.Itoa(max(n, runtime.GOMAXPROCS(0))))
}

// TempArtifacts is for packages whose tests provoke failures, the artifacts of which would pile
// up in the user's cache. It sends them to a temporary directory, unless DIST_ARTIFACTS_DIR names
// one. Call it while the package is initialized, and pass TestMain's exit code through discard,
// which removes the directory if the tests passed.
func TempArtifacts() (discard func(code int) int) {
	const variable = "DIST_ARTIFACTS_DIR"
	if os.Getenv(variable) != "" { // as it is in nodes and other children
		return func(code int) int { return code }
	}
	dir := filepath.Join(os.TempDir(), "artifacts-"+rand.Text()) // dist creates it on demand
	os.Setenv(variable, dir)
	return func(code int) int {
		if code == 0 {
			os.RemoveAll(dir)
		}
		return code
	}
}

// StableDir is like t.TempDir, but returns the same path in every run unless runs overlap. The
// go command caches what it compiles by directory, so a module there is compiled only once.
func StableDir(t testing.TB, name string) string {
	t.Helper()
	for i := range 100 {
		dir := filepath.Join(os.TempDir(), fmt.Sprintf("%s-%d", name, i))
		if os.Mkdir(dir, 0o700) == nil {
			t.Cleanup(func() {
				if keep := flag.Lookup("testwork"); keep != nil && keep.Value.String() == "true" { // testscript's flag
					return
				}
				if err := os.RemoveAll(dir); err != nil {
					t.Error(err)
				}
			})
			return dir
		}
	}
	return t.TempDir()
}
