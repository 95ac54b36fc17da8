package eventually

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/load"
)

// envSubject names the element of subjects that TestSubject runs.
const envSubject = "EVENTUALLY_TEST_SUBJECT"

func never(t testing.TB) { t.Error("not yet") }

func timedOut(state load.State, also ...finding.Finding) error {
	return finding.Finding{Kind: finding.Timeout, Load: state, Also: also}.Text("too slow")
}

func elsewhere(f func()) {
	var wg sync.WaitGroup
	wg.Go(f)
	wg.Wait()
}

// The subjects run on a machine that counts as overloaded.
var subjects = map[string]func(*testing.T){
	"Run": func(t *testing.T) { Run(t, time.Millisecond, never) },
	"Run, calm": func(t *testing.T) {
		load.Assumed = load.Calm
		Run(t, time.Millisecond, never)
	},
	"Run, late": func(t *testing.T) {
		var first context.Context
		Run(t, time.Millisecond, func(t testing.TB) {
			if first == nil {
				first = t.Context()
			}
			if first == t.Context() { // the first round
				never(t)
			}
		})
	},
	"Run, failed before": func(t *testing.T) {
		t.Error("a real failure")
		Run(t, time.Millisecond, never)
	},
	"Run, elsewhere": func(t *testing.T) {
		elsewhere(func() {
			Run(t, time.Millisecond, never)
			t.Error("the goroutine went on")
		})
	},
	"Run, nested": func(t *testing.T) {
		attempts := 0
		Run(t, time.Minute, func(t testing.TB) {
			if attempts++; attempts == 1 {
				Run(t, time.Millisecond, never)
			}
		})
	},
	"Error":       func(t *testing.T) { Error(t, timedOut(load.Starved)) },
	"Error, calm": func(t *testing.T) { Error(t, timedOut(load.Calm)) },
	"Error, and a violation": func(t *testing.T) {
		Error(t, timedOut(load.Starved, finding.New(finding.Violation, "lost write")))
	},
	"Error, elsewhere": func(t *testing.T) {
		done := make(chan struct{})
		go func() {
			Error(t, timedOut(load.Starved))
			close(done)
		}()
		<-done
	},
	"Error, in a cleanup": func(t *testing.T) {
		t.Cleanup(func() {
			Error(t, timedOut(load.Starved))
			t.Error("the cleanup went on")
		})
	},
	"Error, after parallel subtests": func(t *testing.T) {
		t.Cleanup(func() { Error(t, timedOut(load.Starved)) })
		t.Run("parallel", (*testing.T).Parallel)
	},
}

func TestSubject(t *testing.T) {
	if subject := subjects[os.Getenv(envSubject)]; subject != nil {
		load.Assumed = load.Starved
		subject(t)
		fmt.Println("went on")
	}
}

func TestOverload(t *testing.T) {
	for _, test := range []struct {
		subject, env, verdict string
		goesOn                bool
		says                  string
	}{
		{"Run", "", "SKIP", false, `not covered: TestSubject: timed out after 1ms \(and 4 times that.*not yet.*\[load\]`},
		{"Run", "DIST_STRICT=1", "SKIP", false, "not covered"},
		{"Run", "DIST_STRICT=all", "FAIL", false, "does not allow this skip"},
		{"Run", "DIST_ACCEPT_GAPS=load", "SKIP", false, "not covered"},
		{"Run", "DIST_STRICT=all DIST_ACCEPT_GAPS=load", "SKIP", false, "not covered"},
		{"Run, calm", "", "FAIL", false, "timed out after 1ms:"},
		{"Run, late", "", "PASS", true, ""},
		{"Run, failed before", "", "FAIL", false, "overloaded"},
		{"Run, elsewhere", "", "SKIP", true, "not covered"},
		{"Run, nested", "", "PASS", true, ""},
		{"Error", "", "SKIP", false, "not covered: TestSubject: too slow"},
		{"Error, calm", "", "FAIL", true, "too slow"},
		{"Error, and a violation", "", "FAIL", true, "too slow"},
		{"Error, elsewhere", "", "SKIP", true, "not covered"},
		{"Error, in a cleanup", "", "SKIP", true, "not covered"},
		{"Error, after parallel subtests", "", "SKIP", true, "not covered"},
	} {
		t.Run(strings.TrimSpace(test.subject+" "+test.env), func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSubject$", "-test.v", "-test.timeout=1m")
			cmd.Env = append(os.Environ(), "DIST_STRICT=0", envSubject+"="+test.subject)
			cmd.Env = append(cmd.Env, strings.Fields(test.env)...)
			output, _ := cmd.CombinedOutput()
			out := string(output)
			wentOn := strings.Contains(out, "\nwent on\n")
			if !strings.Contains(out, "\n--- "+test.verdict+": TestSubject ") || wentOn != test.goesOn || !regexp.MustCompile(test.says).MatchString(out) {
				t.Errorf("want %s with %q; goes on: %t; got:\n%s", test.verdict, test.says, test.goesOn, out)
			}
		})
	}
}
