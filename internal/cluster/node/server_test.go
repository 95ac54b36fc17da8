package node

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/node/profile"
)

// TestFlags: a node has the values of the test side for the flags that it knows,
// wherever they stand among others.
func TestFlags(t *testing.T) {
	for args, want := range map[string]int{
		"":                            1,
		"-known=3":                    3,
		"-unknown=x -known=3":         3,
		"-unknown x -known 3":         3,
		"-unknown -known=3":           3,
		"-known=x -other -known=3":    3,
		"-a -b=2 -c 3 -known=4 rest":  4,
		"-known=2 rest -known=3":      2,
		"-known=2 -- -known=3":        2,
		"--unknown=x --known=5 -a -b": 5,
	} {
		f := flag.NewFlagSet("p.test", flag.ExitOnError)
		known := f.Int("known", 1, "")
		parseFlags(f, strings.Fields(args))
		if *known != want {
			t.Errorf("%q: %d, want %d", args, *known, want)
		}
	}
}

// TestAssignedTwice: a node whose first cluster did not start has a profile of the second one.
func TestAssignedTwice(t *testing.T) {
	if profile.Requested() {
		t.Skip("this process is being profiled itself")
	}
	dir := t.TempDir()
	flag.Set("test.cpuprofile", filepath.Join(dir, "cpu.out")) // package testing has looked at it already
	defer flag.Set("test.cpuprofile", "")
	n := &nodeSide{}
	n.assign(nodeproto.Identity{Name: "node-1", Test: "TestX"})
	n.assign(nodeproto.Identity{Name: "node-2", Test: "TestX"})
	n.end(ending{grace: discardGrace})
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 1 || !strings.Contains(files[0].Name(), "node-2") {
		t.Fatalf("profiles: %v, %v", files, err)
	}
	if info, err := files[0].Info(); err != nil || info.Size() == 0 {
		t.Errorf("the profile has %d bytes, %v", info.Size(), err)
	}
}
