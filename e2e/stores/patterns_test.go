//go:build linux

package stores

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist"
)

//dist:nodes=2
func TestPatterns(t *testing.T) {
	c := require(t)
	n := c.Node(0)
	for _, n := range c.Nodes() { // it exists later, briefly, and on one node
		n.Disk().Files("state.new").Full()
		n.Disk().Heal()
	}
	if err := os.Mkdir(filepath.Join(n.Dir(), "wal"), 0o700); err != nil {
		t.Fatal(err)
	}
	for pattern, all := range map[string]bool{"wal/": false, "./wal/*": false, n.Dir() + "/wal": false, n.Dir(): true, ".": true} {
		n.Disk().Files(pattern).Fail(syscall.EIO)
		_, inside := dist.Call(t.Context(), n, put, "wal/1")
		_, outside := dist.Call(t.Context(), n, save, job{First: 1, Count: 1})
		if !errors.Is(inside, syscall.EIO) || (outside != nil) != all {
			t.Errorf("Files(%q): in wal: %v; elsewhere: %v", pattern, inside, outside)
		}
		n.Disk().Heal()
	}
}

//dist:nodes=1
func TestMisspeltPattern(t *testing.T) {
	if os.Getenv(envVictim) == "" {
		t.Skip("run by TestUnmatchedPatternFails")
	}
	n := require(t).Node(0)
	n.Disk().Files("stat").Full()
	if _, err := dist.Call(t.Context(), n, save, job{First: 1, Count: 1}); err != nil {
		t.Fatal(err)
	}
	n.Disk().Heal()
}

func TestUnmatchedPatternFails(t *testing.T) {
	needDisks(t)
	cmd := exec.Command(os.Args[0], "-test.run=^TestMisspeltPattern$")
	cmd.Env = append(os.Environ(), envVictim+"=yes", "GORACE=atexit_sleep_ms=0", "TMPDIR="+t.TempDir())
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), `Files("stat") matched no file`) || !strings.Contains(string(out), "node-1 had state, state.new") {
		t.Errorf("%v\n%s", err, out)
	}
}
