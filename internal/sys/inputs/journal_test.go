//go:build unix

package inputs

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/sys/lineage"
)

const envRole = "INPUTS_TEST_ROLE"

// TestMain plays a node if the variable says so.
func TestMain(m *testing.M) {
	switch os.Getenv(envRole) {
	case "":
		os.Exit(m.Run())
	case "reads":
		Report(&struct{ inner any }{m})
		os.Getenv("A")
		os.Getenv("A")
		os.Getwd()
		os.Stat("/tmp/dist-run/node-1/data")
		os.Chdir("/")
		os.Stat("a file")
		os.Open("/last")
	case "child":
		Report(m)
		os.StartProcess("/none", nil, new(os.ProcAttr))
	case "hidden":
		Report(m.Run)
	}
	self, _ := os.FindProcess(os.Getpid())
	self.Kill()
	select {}
}

func TestReport(t *testing.T) {
	for role, want := range map[string]string{
		"reads":  "getenv A\nchdir /\nstat /a file\nopen /last\n",
		"child":  "", // unknown
		"hidden": "",
	} {
		path := filepath.Join(t.TempDir(), "journal")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), envRole+"="+role, envJournal+"="+path, lineage.Env+"=run/1")
		out, _ := cmd.CombinedOutput()
		if got, err := os.ReadFile(path); string(got) != want || os.IsNotExist(err) != (want == "") || len(out) > 0 {
			t.Errorf("%s: the journal has %q, %v; want %q\n%s", role, got, err, want, out)
		}
	}
}
