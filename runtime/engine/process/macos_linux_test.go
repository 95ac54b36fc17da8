package process

import (
	"bytes"
	"encoding/json"
	"flag"
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var macOS = flag.Bool("macos", false, "run TestMacOSFeatures, which compiles the whole library again")

// macOSOverlay returns an overlay for the go command that gives the packages in dirs the
// files that they have on macOS, in a build for Linux.
func macOSOverlay(t *testing.T, dirs ...string) string {
	t.Helper()
	tmp := t.TempDir()
	write := func(name string, data []byte) string {
		name = filepath.Join(tmp, name)
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	mac := build.Default
	mac.GOOS = "darwin"
	// These make system calls that Linux does not have.
	standIns := map[string]string{"system_bsd.go": "system_nomount.go", "user_bsd.go": "user_other.go"}
	replace := make(map[string]string)
	for _, dir := range dirs {
		files, _ := os.ReadDir(dir)
		for _, f := range files {
			file := filepath.Join(dir, f.Name())
			here, _ := build.Default.MatchFile(dir, f.Name())
			there, _ := mac.MatchFile(dir, f.Name())
			if here == there {
				continue
			}
			replace[file] = ""
			if there {
				source := file
				if standIn, ok := standIns[f.Name()]; ok {
					source = filepath.Join(dir, standIn)
				}
				text, err := os.ReadFile(source)
				if err != nil {
					t.Fatal(err)
				}
				replace[file] = write(strconv.Itoa(len(replace)), bytes.Replace(text, []byte("//go:build"), []byte("//"), 1))
			}
		}
	}
	overlay, _ := json.Marshal(map[string]any{"Replace": replace})
	return write("overlay.json", overlay)
}

// What docs/limits.md says of macOS: each feature works, or fails the test and says why.
func TestMacOSFeatures(t *testing.T) {
	if !*macOS {
		t.Skip("needs -macos")
	}
	list := exec.Command("go", "list", "-deps", "-test", "-f", `{{if and .Module .Module.Main}}{{.Dir}}{{end}}`, "./testdata/macos")
	out, err := list.Output()
	if err != nil {
		t.Fatalf("%v: %v", list, err)
	}
	dirs := slices.DeleteFunc(strings.Split(string(out), "\n"), func(dir string) bool {
		return dir == "" || slices.Contains([]string{"host", "procfs"}, filepath.Base(dir)) // the process table comes from them
	})
	binary := filepath.Join(t.TempDir(), "macos.test")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-overlay", macOSOverlay(t, dirs...), "-o", binary, "./testdata/macos").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, test := range []struct {
		name, env string
		passes    bool
		says      string
	}{
		{name: "Nodes", passes: true},
		{name: "ProgramAndDamage", passes: true},
		{name: "Explore", passes: true, says: "Linux"},
		{name: "ExploreOnlyPartitions", says: "Linux"},
		{name: "Partition", says: "Linux"},
		{name: "PowerOff", says: "run the tests on Linux"},
		{name: "DiskFull", says: "run the tests on Linux"},
		{name: "Crashes", says: "run the tests on Linux"},
		{name: "Clock", says: "clocks need Linux"},
		{name: "Container", says: "run these tests on Linux"},
		{name: "Nodes", env: "DIST_CLUSTER_ENGINE=kubernetes", says: "run these tests on Linux"},
	} {
		cmd := exec.Command(binary, "-test.v", "-test.timeout=2m", "-test.run=^Test"+test.name+"$")
		cmd.Dir, cmd.Env = "testdata/macos", append(os.Environ(), "DIST_ARTIFACTS_DIR="+t.TempDir())
		if test.env != "" {
			cmd.Env = append(cmd.Env, test.env)
		}
		out, err := cmd.CombinedOutput()
		t.Logf("%s", out)
		if (err == nil) != test.passes || !regexp.MustCompile(`--- (PASS|FAIL): Test`+test.name+" ").Match(out) || !bytes.Contains(out, []byte(test.says)) {
			t.Errorf("%s %s: %v, want it to pass: %v, and to say %q", test.name, test.env, err, test.passes, test.says)
		}
	}
}
