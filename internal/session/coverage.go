package session

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/gotest/testflag"
)

// EnvCoverDir names the directory in which programs leave their coverage, for
// whoever runs the tests (dist test). What go test makes of its own directory is
// of the test binary alone.
const EnvCoverDir = "DIST_COVERDIR"

const goCoverDir = "GOCOVERDIR"

// coverDirs is where nodes write coverage data. The zero coverDirs is of a binary that
// was built without.
type coverDirs struct {
	on       bool
	Nodes    string // of nodes of the test binary; "": nowhere
	Programs string
}

// readCoverDirs is called before the tests run: the directory is another in every
// run, which must not keep Go's test cache from knowing the tests again.
func readCoverDirs() coverDirs {
	programs := os.Getenv(EnvCoverDir)
	os.Unsetenv(EnvCoverDir)
	if testing.CoverMode() == "" {
		return coverDirs{}
	}
	c := coverDirs{on: true, Nodes: os.Getenv(goCoverDir)}
	// The directory that the test process itself reads in the end.
	if dir := testflag.Value("gocoverdir"); dir != "" {
		c.Nodes = dir
	}
	c.Programs = c.Nodes
	if programs != "" {
		c.Programs = programs
	}
	return c
}

// NodeEnv is the environment of a node of the test binary.
func (c coverDirs) NodeEnv() []string { return c.env(c.Nodes) }

// ProgramEnv is the environment of a program.
func (c coverDirs) ProgramEnv() []string { return c.env(c.Programs) }

func (c coverDirs) env(dir string) []string {
	env := os.Environ()
	if !c.on || dir == "" {
		return env
	}
	env = slices.DeleteFunc(env, func(v string) bool { return strings.HasPrefix(v, goCoverDir+"=") })
	return append(env, goCoverDir+"="+dir)
}

// Notes say what is lost of all nodes' coverage.
func (c coverDirs) Notes() []string {
	if c.on && c.Nodes == "" {
		return []string{"coverage of the nodes is lost, because they have no directory to write it to: run the tests by go test, or give the test binary -test.gocoverdir=DIR"}
	}
	return nil
}
