package standby

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// Ctrl-C kills the server, which then cannot remove its shared memory. dist does that.
//
//dist:nodes=1 program=primary timeout=1m
func TestInterruptLeavesNoSharedMemory(t *testing.T) {
	if _, err := exec.LookPath("initdb"); err != nil {
		t.Skip("PostgreSQL is not installed, or its commands are not in PATH: apt install postgresql")
	}
	if os.Getenv("AWAIT_INTERRUPT") != "" {
		fmt.Print(query(t, dist.Require(t).Node(0), "select pg_read_file('/proc/self/maps', 0, 1000000)"), "\x00")
		io.Copy(io.Discard, os.Stdin)
		return
	}
	test := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	test.Env = append(os.Environ(), "AWAIT_INTERRUPT=1")
	test.StdinPipe()
	out, _ := test.StdoutPipe()
	if err := test.Start(); err != nil {
		t.Fatal(err)
	}
	maps, _ := bufio.NewReader(out).ReadString(0)
	test.Process.Signal(os.Interrupt)
	test.Process.Kill() // a shell's background jobs ignore SIGINT
	test.Wait()

	files := regexp.MustCompile(`/dev/shm/PostgreSQL\.\d+`).FindAllString(maps, -1)
	segment := regexp.MustCompile(`(\d+) +/SYSV`).FindStringSubmatch(maps)
	if files == nil || segment == nil {
		t.Fatalf("the server had no shared memory:\n%s", maps)
	}
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		for _, file := range files {
			if _, err := os.Stat(file); err == nil {
				t.Errorf("%s is left", file)
			}
		}
		table, err := os.ReadFile("/proc/sysvipc/shm")
		if err != nil || regexp.MustCompile(`(?m)^ *\S+ +`+segment[1]+` `).Match(table) {
			t.Errorf("System V segment %s is left (%v)", segment[1], err)
		}
	})
}
