package process

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/text/platform"
)

var macOS = flag.Bool("macos", false, "run TestMacOSFeatures, which compiles the whole library again")

// macOSKill implements kill(2) as XNU does: signaling a group of zombies fails. The reaper is slow, so that signals hit such
// groups.
const macOSKill = `package process

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
)

func killGroup(pgid int, sig unix.Signal) error {
	time.Sleep(5 * time.Millisecond)
	pids, _ := host.PIDs()
	zombies := false
	for _, pid := range pids {
		if group, _ := unix.Getpgid(pid); group != pgid {
			continue
		}
		if s, ok := host.Stat(pid); ok && !s.Zombie() {
			return unix.Kill(-pgid, sig)
		}
		zombies = true
	}
	if zombies {
		return unix.EPERM
	}
	return unix.ESRCH
}

func lingerAsZombie(pid int) {
	unix.Waitid(unix.P_PID, pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil)
	time.Sleep(50 * time.Millisecond)
}
`

// macOSRules are the edits that give a file of this package, or of package os, the behavior of macOS.
var macOSRules = map[string][2]string{
	"process/node_unix.go":   {"unix.Kill(-", "killGroup("},
	"process/child_other.go": {"cmd.Wait()", "lingerAsZombie(cmd.Process.Pid); cmd.Wait()"},
	"os/file_unix.go":        {"runtime.GOOS", `[]string{"darwin", runtime.GOOS}[0]`}, // named pipes are not polled
}

// macOSOverlay returns an overlay for the go command that gives the packages in dirs the
// files that they have on macOS, in a build for Linux, and applies macOSRules.
func macOSOverlay(t *testing.T, dirs ...string) string {
	t.Helper()
	tmp := t.TempDir()
	replace := make(map[string]string)
	write := func(name, text string) string {
		name = filepath.Join(tmp, name)
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	mac := build.Default
	mac.GOOS = "darwin"
	// These make system calls that Linux does not have.
	standIns := map[string]string{"system_bsd.go": "system_nomount.go", "user_bsd.go": "user_other.go"}
	for _, dir := range dirs {
		files, _ := os.ReadDir(dir)
		for _, f := range files {
			file := filepath.Join(dir, f.Name())
			here, _ := build.Default.MatchFile(dir, f.Name())
			there, _ := mac.MatchFile(dir, f.Name())
			rule, edited := macOSRules[filepath.Base(dir)+"/"+f.Name()]
			if !edited && (here == there || filepath.Base(dir) == "os") {
				continue
			}
			if replace[file] = ""; !there {
				continue
			}
			source, err := os.ReadFile(filepath.Join(dir, cmp.Or(standIns[f.Name()], f.Name())))
			if err != nil || !bytes.Contains(source, []byte(rule[0])) {
				t.Fatalf("read %s: %v, or it no longer has %q", file, err, rule[0])
			}
			text := strings.ReplaceAll(strings.Replace(string(source), "//go:build", "//", 1), rule[0], rule[1])
			replace[file] = write(strconv.Itoa(len(replace)), text)
		}
		if filepath.Base(dir) == "process" {
			replace[filepath.Join(dir, "macos_kill.go")] = write("kill", macOSKill)
		}
	}
	overlay, _ := json.Marshal(map[string]any{"Replace": replace})
	return write("overlay.json", string(overlay))
}

// What docs/reference/limits.md says of macOS: each feature works, or fails the test and says why. A search does without the faults
// that macOS lacks, and is skipped.
func TestMacOSFeatures(t *testing.T) {
	if !*macOS {
		t.Skip("needs -macos")
	}
	dirs := ownPackages(t, "./testdata/macos")
	std, _ := build.Import("os", "", build.FindOnly)
	overlay := macOSOverlay(t, append(dirs, std.Dir)...)
	if out, err := exec.Command("go", "test", "-vet=off", "-count=1", "-timeout=1m", "-overlay", macOSOverlay(t, std.Dir), "-run=^TestIdleNodesAreGivenUp$", "../../quota").CombinedOutput(); err != nil {
		t.Errorf("a wait for capacity: %v\n%s", err, out)
	}
	binary := filepath.Join(t.TempDir(), "macos.test")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", binary, "./testdata/macos").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, test := range []struct {
		name, env string
		verdict   string // "" for FAIL
		says      string
	}{
		{name: "Nodes", verdict: "PASS"},
		{name: "Serve", verdict: "PASS"},
		{name: "ProgramAndDamage", verdict: "PASS"},
		{name: "Explore", verdict: "SKIP", says: platform.Page},
		{name: "ExploreOnlyPartitions", says: platform.Page},
		{name: "Partition", says: platform.Page},
		{name: "PowerOff", says: platform.Page},
		{name: "DiskFull", says: platform.Page},
		{name: "Crashes", says: platform.Page},
		{name: "Clock", says: platform.Page},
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
		verdict := cmp.Or(test.verdict, "FAIL")
		if (err == nil) == (verdict == "FAIL") || !bytes.Contains(out, []byte("--- "+verdict+": Test"+test.name+" ")) || !bytes.Contains(out, []byte(test.says)) {
			t.Errorf("%s %s: %v, want %s, and that it says %q", test.name, test.env, err, verdict, test.says)
		}
	}
}

// distkit simulate leaves everything to go test there.
func TestMacOSCommand(t *testing.T) {
	if !*macOS {
		t.Skip("needs -macos")
	}
	tests := exec.Command("go", "test", "-vet=off", "-count=1", "-run=^Test(WithoutSimulation|KnownFlakeOfRealGo|RealTestsCleanUp)", "github.com/distkit/dist/e2e/suites")
	overlay := macOSOverlay(t, ownPackages(t, "github.com/distkit/dist/cmd/distkit")...)
	tests.Env = append(os.Environ(), "DISTKIT_TEST_EXTENDED=1", "GOFLAGS=-buildvcs=false -overlay="+overlay)
	if out, err := tests.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// ownPackages returns the directories of those of dist that a package and its tests need, and that can have their files for macOS.
func ownPackages(t *testing.T, pkg string) []string {
	list := exec.Command("go", "list", "-deps", "-test", "-f", `{{if and .Module .Module.Main}}{{.Dir}}{{end}}`, pkg)
	out, err := list.Output()
	if err != nil {
		t.Fatalf("%v: %v", list, err)
	}
	return slices.DeleteFunc(strings.Split(string(out), "\n"), func(dir string) bool {
		return dir == "" || slices.Contains([]string{"host", "procfs"}, filepath.Base(dir)) // the process table comes from them
	})
}
