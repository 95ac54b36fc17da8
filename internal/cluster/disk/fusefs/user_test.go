//go:build linux

package fusefs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

// TestOrdinaryUser runs the most important tests as an unprivileged user.
func TestOrdinaryUser(t *testing.T) {
	testenv.NeedExtended(t)
	if os.Geteuid() != 0 {
		t.Skip("all tests here are run by an ordinary user")
	}
	dir, err := os.MkdirTemp("", "dist-disk") // t.TempDir is for this user alone
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	const nobody = 65534
	self, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, "disk.test")
	if err := os.WriteFile(binary, self, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(dir, nobody, nobody); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(binary, "-test.v", "-test.run=^(TestModel|TestSame|TestFailedSync|TestDurability|TestModifyingDropsSetID)$")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "TMPDIR="+dir, "HOME="+dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if strings.Contains(string(out), "--- SKIP") { // as on systems that do not let ordinary users have such disks
		t.Skipf("%s", out)
	}
}
