package main

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestTiersRunInOrderAndGoOnAfterAFailure(t *testing.T) {
	f := newFixture(t, rowOf("slow", "slow", "")+rowOf("test", "test", "")+rowOf("lint", "tidy", "echo untidy; false")+rowOf("lint", "vet", ""))
	f.run(exitFailed, "tidy vet test slow").has(`(?s)^untidy\n== tidy: FAILED.*== vet: started`, `^FAILED .* tidy +exit status 1; see /`, `^steps: 3 passed, 1 failed, 0 skipped$`)
	f.run(exitFailed, "tidy test")
}

func TestEachCommandOfAStepCounts(t *testing.T) {
	f := newFixture(t, rowOf("lint", "first", "false\ntrue")+rowOf("lint", "pipe", "false | true")+rowOf("lint", "cleanup", "at_exit false; at_exit ran cleaned"))
	f.run(exitFailed, "first pipe cleanup cleaned").has(`^steps: 1 passed, 2 failed`)
}

func TestSelection(t *testing.T) {
	f := newFixture(t, rowOf("lint", "lint/vet", "")+rowOf("lint", "api", "")+rowOf("test", "test", "", `also = "extended"`)+
		rowOf("slow", "extended/tests", "")+rowOf("hosted", "hosted/mac", "")+
		rowOf("gate", "gate-{each}", "", `each = ["a", "b"]`)+rowOf("experiment", "hunt", `ran "$(budget 30m)"`))
	f.run(0, "", "-list").has(`\Alint\tlint/vet\tdue\nlint\tapi\tdue\ntest\ttest\tdue\nslow\textended/tests\tdue\n\z`)
	f.run(0, "lint/vet api", "api", "lint")
	f.run(0, "", "api", "-list").has(`\Alint\tapi\tpassed\n\z`)
	f.run(0, "test", "test")
	f.run(0, "test extended/tests", "extended")
	f.run(0, "test")
	f.run(0, "hosted/mac", "hosted/mac")
	f.run(0, "gate-b", "-nightly", "b$")
	f.run(0, "gate-a", "-nightly", "gates")
	f.run(0, "hunt 1m", "-nightly", "experiments", "1m")
	f.run(0, "hunt 30m", "-nightly")
	f.run(exitError, "", "lint", "gates").has(`no job or step matches "gates"`)
	f.run(exitError, "", "(").has(`select steps: `)
	f.run(exitError, "", "-for=soon").has(`^usage: `)
}

// took pretends that the latest pass of a step took so long.
func (f *fixture) took(step string, d time.Duration) {
	s := store{filepath.Join(f.home, ".cache", "dist-ci")}
	f.must(os.MkdirAll(s.dir, 0o700))
	f.must(s.save(timingKey(step, ""), record{Wall: d}))
}

func TestRunWithATime(t *testing.T) {
	f := newFixture(t, rowOf("gate", "{each}", "", `each = ["longest", "long", "short"]`))
	f.took("longest", 3*time.Hour)
	f.took("long", 2*time.Hour)
	f.took("short", time.Minute)
	f.run(exitUnfinished, "short", "-nightly", "-for=1h").has(`^left .* long +no time left`, `^steps left: 2;`)
	f.run(exitUnfinished, "long", "-nightly", "-for=1h")
	f.run(0, "longest", "-nightly", "-for=1h")
}

func TestRunsWithATimeGetPastAFailure(t *testing.T) {
	f := newFixture(t, rowOf("lint", "broken", "false")+rowOf("test", "test", "")+rowOf("slow", "slow", ""))
	f.run(exitFailed, "broken test", "-for=1ns")
	f.run(exitFailed, "test slow", "-for=1ns").has(`^FAILED .* broken +ran .*no time to try again`)
}

func TestFreshRunCanBeContinued(t *testing.T) {
	f := newFixture(t, rowOf("lint", "{each}", "", `each = ["a", "b"]`))
	f.run(0, "a b")
	f.took("b", time.Hour)
	f.run(exitUnfinished, "a", "-fresh", "-for=1ns")
	f.run(0, "b")
}

// newFIFO makes a named pipe in the fixture's home.
func (f *fixture) newFIFO(name string) string {
	file := filepath.Join(f.home, name)
	f.must(syscall.Mkfifo(file, 0o600))
	return file
}

func TestSlowStepsRunInPairs(t *testing.T) {
	f := newFixture(t, `
[[slow]]
name = "writer"
run = 'timeout 1m tee "$HOME/pipe"'
[[slow]]
name = "reader"
run = 'timeout 1m cat "$HOME/pipe"'
`)
	f.newFIFO("pipe")
	f.run(0, "")
}

func TestKillInTheMiddle(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGINT, syscall.SIGTERM} {
		t.Run(signal.String(), func(t *testing.T) {
			// The step's processes hold the pipe, so its end shows that all of them have exited.
			const hang = `if [ -p "$HOME/pipe" ]; then at_exit ran cleaned; exec 4>"$HOME/pipe"; sh -c "echo >&4; exec sleep 600"; fi`
			f := newFixture(t, rowOf("lint", "first", "")+rowOf("lint", "second", hang)+rowOf("lint", "third", ""))
			fifo := f.newFIFO("pipe")
			cmd, out := f.command(os.Args[0])
			f.must(cmd.Start())
			pipe, err := os.Open(fifo)
			f.must(err)
			defer pipe.Close()
			_, err = pipe.Read(make([]byte, 1))
			f.must(err)

			f.must(cmd.Process.Signal(signal))
			f.must(pipe.SetReadDeadline(time.Now().Add(time.Minute)))
			_, err = io.ReadAll(pipe)
			f.must(err)
			if cmd.Wait() == nil {
				t.Errorf("an interrupted run exits with 0:\n%s", out)
			}
			if trace := f.trace(); trace != "first second cleaned" {
				t.Errorf("the steps were %q:\n%s", trace, out)
			}
			f.must(os.Remove(fifo))
			f.run(0, "second third")
		})
	}
}

func TestFullStoreIsNotBlamedOnAStep(t *testing.T) {
	f := newFixture(t, rowOf("lint", "chatty", "head -c 1M /dev/zero"))
	// To a writer, a limit on the size of files is like a full disk.
	cmd, out := f.command("bash", "-c", `ulimit -f 32; exec "$0"`, os.Args[0])
	if cmd.Run(); cmd.ProcessState.ExitCode() != exitError {
		t.Errorf("got %v, want exit status %d", cmd.ProcessState, exitError)
	}
	printed{t, out.String()}.has(`keep the output of a step: .*free some space`)
}

func TestMistakesInTheTable(t *testing.T) {
	for want, rows := range map[string]string{
		`steps.toml:11: .*input`:                "[[slow]]\nname = 'a'\ninput = []\n",
		`step "a": it needs a name and a`:       "[[slow]]\nname = 'a'\n",
		`another step has that name`:            rowOf("lint", "a", "") + rowOf("gate", "a", ""),
		`there is no area "libs"`:               rowOf("slow", "a", "", `inputs = ["@libs"]`),
		`there is no \[tools.browser\]`:         rowOf("slow", "a", "", `tools = ["browser"]`),
		`steps.toml: step "a-x": .*in the name`: rowOf("slow", "a-x", "", `each = ["1", "2"]`),
		`"a{each}": .*needs values`:             rowOf("slow", "a{each}", "", `each = []`),
		`"a": .*needs values`:                   rowOf("slow", "a", "echo {each}"),
		`empty list of inputs`:                  rowOf("slow", "a", "", `inputs = []`),
	} {
		t.Run(want, func(t *testing.T) { newFixture(t, rows).run(exitError, "").has(want) })
	}
}

func TestMistakesInTheSkips(t *testing.T) {
	for list, want := range map[string]string{"no browser": "has no reason", "# Any.\n.*": "would expect every skip", "# Bad.\n(": "missing closing"} {
		t.Run(want, func(t *testing.T) {
			f := newFixture(t, rowOf("lint", "a", ""))
			f.must(os.WriteFile(filepath.Join(f.dir, skipsFile), []byte(list), 0o600))
			f.run(exitError, "").has(want)
		})
	}
}
