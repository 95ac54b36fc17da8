package session

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sys/testflag"
)

// EnvCoverDir names the directory in which programs leave their coverage data for the command that runs the tests (distkit test).
// The coverage that go test computes from its own directory includes only the test binary.
const EnvCoverDir = "DIST_COVERDIR"

const goCoverDir = "GOCOVERDIR"

// coverDirs says where nodes write coverage data. A binary that was built without coverage has the zero coverDirs.
type coverDirs struct {
	on       bool
	Nodes    string // for nodes of the test binary; "": nowhere
	Programs string
}

// readCoverDirs is called before the tests run. The directory differs in every run, so reading the variables during a test would
// defeat Go's test cache.
func readCoverDirs() coverDirs {
	programs := os.Getenv(EnvCoverDir)
	os.Unsetenv(EnvCoverDir)
	if testing.CoverMode() == "" {
		return coverDirs{}
	}
	c := coverDirs{on: true, Nodes: os.Getenv(goCoverDir)}
	// This is the directory that the test process itself reads when it finishes.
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

// Notes returns a note if the coverage of all nodes is lost.
func (c coverDirs) Notes() []string {
	if c.on && c.Nodes == "" {
		return []string{"coverage of the nodes is lost, because they have no directory to write it to: run the tests by go test, or give the test binary -test.gocoverdir=DIR"}
	}
	return nil
}
