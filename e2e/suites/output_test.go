//go:build linux && (amd64 || arm64)

package suites

// This file tests what distkit simulate tells tools and people about a failure, and about its replay.

import (
	"bufio"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/testenv/e2e"
)

var anyReplay = regexp.MustCompile(`replay: (.*)`)

func TestOutputOfAFailedTestLeadsToItsFailure(t *testing.T) {
	s := newModule(t, "ci")
	r := s.runJSON("", "-count=4 -run='Seat|Subtests|OtherCheck|SameCheck' ./flakes", 1)
	if wrong := e2e.Wrong(r.outputs["TestSubtests/paid"], `wrong total\n.*the cart had 3 items`, `replay: `); wrong != nil {
		t.Errorf("%v\n%s", wrong, r.outputs["TestSubtests/paid"])
	}
	r.expect("TestOtherCheckOnRealGo", fateRed, `on real Go, the test has another failure: .*it is real`, `!real Go too`, `failure: it fails on real Go`)
	for _, test := range []string{"TestSameCheckOnRealGo", "TestSameCheckAfterLog"} {
		r.expect(test, fateRed, `it fails on real Go too`, `!failure: it fails on real Go`)
	}
	r.expect("TestLastSeat", fateRed, `leaked`)

	replay := anyReplay.FindStringSubmatch(r.outputs["TestLastSeat"])[1]
	s.run(replay, 1, `booked twice`, `!diverged`)
	s.run("FIXED=1 "+replay, 0, `no failure found.*\nnote: +the replay diverged: .*have changed`)
	s.run("FIXED=1 "+regexp.MustCompile(`-from=[^/]*`).ReplaceAllString(replay, "-from=go1.26.99"), 0, `the replay diverged: .*GOTOOLCHAIN=go1.26.99\n`)
	s.run(`FIXED=1 "$DISTKIT" simulate -seed=1 -run=Seat ./flakes`, 0, `!diverged`)
}

func TestGreenRunHasNoErrors(t *testing.T) {
	s := newModule(t, "ci")
	if stderr := s.run(`"$DISTKIT" simulate -json -real=false -cpu=1 ./floor >/dev/null`, 0); stderr != "" {
		t.Errorf("a pipe has got %q", stderr)
	}
	file := filepath.Join(t.TempDir(), "summary.json")
	s.run(`"$DISTKIT" simulate -json ./floor 2>'`+file+`'`, 0)
	if wrong := e2e.Wrong(string(readFile(t, file)), `(?m)^\{"summary":\{"simulated":1,.*\n\z`); wrong != nil {
		t.Error(wrong)
	}
	if _, err := exec.LookPath("gotestsum"); err != nil {
		t.Skip("the rest needs gotestsum")
	}
	s.run(`gotestsum --junitfile='`+file+`' --raw-command -- "$DISTKIT" simulate -json ./floor`, 0, `DONE 6 tests, 1 skipped in`)
	if wrong := e2e.Wrong(string(readFile(t, file)), `failures="0" errors="0"`); wrong != nil {
		t.Error(wrong)
	}
}

func TestOnlyForTriesOtherDates(t *testing.T) {
	s := newModule(t, "ci")
	s.run(`"$DISTKIT" simulate -real=false -count=10 -run=Date ./flakes`, 0)
	if out := s.run("date -u -d tomorrow +%d", 0); out == "01\n" {
		t.Skip("no day is left in this month")
	}
	out := s.run(`"$DISTKIT" simulate -real=false -for=5m -run=Date ./flakes`, 1, `it may need the date 20`)
	s.run(anyReplay.FindStringSubmatch(out)[1], 1, `it is not the first`)
}

// peakMemory returns the most that any process of a command has had, in kilobytes.
func (s shop) peakMemory(line string) int64 {
	cmd := s.command(line + " >/dev/null")
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
}

func TestLongOutput(t *testing.T) {
	s := newModule(t, "ci")
	out := s.run(`"$DISTKIT" simulate -real=false -v -run=Fails ./noisy`, 1, `--- PASS: TestFailsAmidNoise/quiet`, `noisy_test.go:\d+: it fails amid the noise`, `bytes, which a replay shows`)
	if out = s.run(anyReplay.FindStringSubmatch(out)[1], 1, `!which a replay shows`); len(out) < 5e6 {
		t.Errorf("the replay has printed only %d bytes", len(out))
	}
	s.run(`"$DISTKIT" simulate -run=None ./noisy`, 2) // so that no compiler counts
	plain, simulated := s.peakMemory("go test -count=1 -run=Prints ./noisy"), s.peakMemory(`"$DISTKIT" simulate -count=1 -v -run=Prints ./noisy`)
	if simulated > 2*plain {
		t.Errorf("a process has had %d kB, and under go test %d kB", simulated, plain)
	}
}

// An adapter is the client's end of the Debug Adapter Protocol.
type adapter struct {
	t *testing.T
	net.Conn
	input *bufio.Reader
}

// call sends a request, and returns the first message after that which contains a text.
func (a adapter) call(command, arguments, until string) string {
	request := fmt.Sprintf(`{"seq":1,"type":"request","command":%q,"arguments":%s}`, command, arguments)
	fmt.Fprintf(a, "Content-Length: %d\r\n\r\n%s", len(request), request)
	for {
		var length int
		if _, err := fmt.Fscanf(a.input, "Content-Length: %d\n\n", &length); err != nil {
			a.t.Fatalf("%s: %v", command, err)
		}
		message := make([]byte, length)
		if _, err := io.ReadFull(a.input, message); err != nil || strings.Contains(string(message), `"success":false`) {
			a.t.Fatalf("%s: %v, %s", command, err, message)
		}
		if strings.Contains(string(message), cmp.Or(until, `"command":"`+command)) {
			return string(message)
		}
	}
}

// The requests are those of the launch configuration in the manual.
func TestEditorAttaches(t *testing.T) {
	s := newShop(t)
	if _, err := exec.LookPath("dlv"); err != nil {
		t.Skip("needs Delve: go install github.com/go-delve/delve/cmd/dlv@latest")
	}
	cmd := s.command(simulate + "-debug=127.0.0.7:0 -seed=1 -run=Leak ./a/...")
	pipe, err := cmd.StdoutPipe()
	if cmd.Stderr = cmd.Stdout; err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer cmd.Process.Kill()
	var out []byte
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		out = fmt.Appendln(out, lines.Text())
		_, addr, ok := strings.Cut(lines.Text(), "dlv connect ")
		if !ok {
			continue
		}
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		a := adapter{t, conn, bufio.NewReader(conn)}
		a.call("initialize", `{"adapterID":"go","pathFormat":"path","linesStartAt1":true,"columnsStartAt1":true}`, "")
		a.call("attach", `{"mode":"remote"}`, "")
		file, _ := json.Marshal(filepath.Join(s.dir, "a/util/util_test.go"))
		a.call("setBreakpoints", fmt.Sprintf(`{"source":{"path":%s},"breakpoints":[{"line":21}]}`, file), "")
		out = fmt.Appendln(out, a.call("configurationDone", "{}", `"event":"stopped"`))
		a.call("disconnect", `{"terminateDebuggee":true}`, "")
		conn.Close()
	}
	if err, wrong := cmd.Wait(), e2e.Wrong(string(out), `dlv connect 127.0.0.7:`, `"reason":"breakpoint"`, `!node-2`); err != nil || wrong != nil {
		t.Errorf("%v, %v\n%s", err, wrong, out)
	}
}

var emulator = flag.String("emulator", "", "the `command` that runs programs for arm64, and all that they start")

// Not every replay carries over from amd64. One that does not has to say so.
func TestReplaysOnARM64(t *testing.T) {
	if *emulator == "" {
		t.Skip("needs -emulator; see .ci/nightly")
	}
	s := newModule(t, "dice")
	failures := s.runJSON("", "-count=4 -real=false", 1).summary.Failures
	carried := 0
	for _, g := range failures {
		out, _ := s.command("GOARCH=arm64 '" + *emulator + "' " + g.Command).CombinedOutput()
		if e2e.Wrong(string(out), `found a failure`) == nil {
			carried++
		} else if wrong := e2e.Wrong(string(out), `the replay diverged: its failure was found on amd64, and this is arm64`); wrong != nil {
			t.Errorf("%s: %v\n%s", g.Command, wrong, out)
		}
	}
	if t.Logf("%d of %d replays fail on arm64 too", carried, len(failures)); carried == 0 {
		t.Error("none does")
	}
}
