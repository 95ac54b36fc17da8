package lineage

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
)

// start runs a shell script as a node. In it, $CHILD is a script that prints its
// process id and lasts until the test ends.
func start(t *testing.T, script string, marked bool) (id string, first, child int) {
	t.Helper()
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer read.Close()
	id = rand.Text() + "/1"
	cmd := exec.Command("sh", "-c", "read _ <&3; "+script+"\necho 0; read _ <&3")
	cmd.Env = append(os.Environ(), Env+"="+id, "CHILD=echo $$; read _ <&3")
	cmd.ExtraFiles = []*os.File{read}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		write.Close()
		cmd.Process.Kill()
		cmd.Wait()
	})
	if marked {
		if err := MarkFor(id).Set(cmd.Process.Pid); err != nil {
			t.Skipf("cannot set a mark: %v", err)
		}
	}
	fmt.Fprintln(write)
	var a, b int // the child's id and the script's 0, in either order
	if _, err := fmt.Fscan(out, &a, &b); err != nil {
		t.Fatal(err)
	}
	return id, cmd.Process.Pid, a + b
}

// escapes leave one sign each by which the child can be recognized.
var escapes = []struct {
	sign, script string
	marked       bool
}{
	{"group", `(env -i sh -c "$CHILD" &)`, false},
	{"mark", `(env -i setsid sh -c "$CHILD" &)`, true},
	{"environment", `(setsid sh -c "$CHILD" &)`, false},
	{"parent", `env -i setsid sh -c "$CHILD" &`, false},
}

func TestCensus(t *testing.T) {
	for _, e := range escapes {
		t.Run(e.sign, func(t *testing.T) {
			_, first, child := start(t, e.script, e.marked)
			_, second, nephew := start(t, e.script, e.marked)
			_, _, stranger := start(t, e.script, e.marked)
			c := Of(first, 0, second)
			for pid, want := range map[int]int{first: 0, child: 0, second: 2, nephew: 2, stranger: nobody, os.Getpid(): nobody} {
				if got, ok := c.Owner(pid); got != want || ok != (want != nobody) {
					t.Errorf("Owner(%d) = %d, %v, want %d", pid, got, ok, want)
				}
			}
			got, err := Processes(first)
			if err != nil || len(got) != 2 || !slices.Contains(got, first) || !slices.Contains(got, child) {
				t.Errorf("Processes = %v, %v, want %d and %d", got, err, first, child)
			}
		})
	}
}
