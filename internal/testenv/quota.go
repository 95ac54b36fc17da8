package testenv

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"
)

// envOwnQuota marks the child process of RunWithOwnQuota.
const envOwnQuota = "DISTKIT_TEST_OWN_QUOTA"

// RunWithOwnQuota runs the calling top-level test again in a child process that does not share the machine's
// node quota, and fails or skips it as the child does. It is for tests that need their idle nodes to survive,
// since dist evicts those whenever another test binary waits for capacity. env has further variables for the child.
//
// It returns true in the parent and false in the child:
//
//	if testenv.RunWithOwnQuota(t) {
//		return
//	}
//
// The quota is kept in the user's cache directory, so this has no effect where that ignores XDG_CACHE_HOME, as on macOS.
func RunWithOwnQuota(t *testing.T, env ...string) (parent bool) {
	t.Helper()
	if os.Getenv(envOwnQuota) == t.Name() {
		return false
	}
	cache := t.TempDir()
	if err := shareCache(cache, "artifacts", "build"); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^"+regexp.QuoteMeta(t.Name())+"$")
	if deadline, ok := t.Deadline(); ok { // the child expires first, so that its stacks are shown
		cmd.Args = append(cmd.Args, "-test.timeout="+(time.Until(deadline)*9/10).String())
	}
	cmd.Env = append(os.Environ(), envOwnQuota+"="+t.Name(), "XDG_CACHE_HOME="+cache, "GOCACHE="+goCache())
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()
	reports := func(result string) bool { return bytes.Contains(out, []byte("\n--- "+result+": "+t.Name()+" (")) }
	switch {
	case err == nil && reports("PASS"):
		t.Logf("with its own quota:\n%s", out)
	case err == nil && reports("SKIP"):
		t.Skipf("with its own quota:\n%s", out)
	default:
		t.Fatalf("with its own quota, the test did not pass (%v):\n%s", err, out)
	}
	return true
}

// shareCache links some of dist's directories in the user's cache into another cache directory.
// It does nothing if the user has no cache that can be written.
func shareCache(cache string, names ...string) error {
	users, err := os.UserCacheDir()
	if err != nil {
		return nil
	}
	err = os.Mkdir(filepath.Join(cache, "dist"), 0o700)
	for _, name := range names {
		if dir := filepath.Join(users, "dist", name); os.MkdirAll(dir, 0o700) == nil {
			err = errors.Join(err, os.Symlink(dir, filepath.Join(cache, "dist", name)))
		}
	}
	return err
}
