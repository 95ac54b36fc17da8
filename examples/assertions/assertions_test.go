package assertions

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/antithesishq/antithesis-sdk-go/assert"
	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

// The test checks nothing itself: the program does.
//
//dist:nodes=1 program=tickets
func TestTickets(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		n := dist.Require(t).Node(0)
		for range 4 {
			resp, err := http.Post("http://"+n.Addr("client"), "", nil)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
		}
		n.Kill() // what the first process has asserted still counts
		n.Restart(t.Context())
	})
}

func oversell(context.Context, struct{}) (struct{}, error) {
	assert.Always(os.Getenv("TICKETS_BUG") != "library", "the library sells no ticket twice", nil)
	return struct{}{}, nil
}

// Assertions also count on nodes of the test binary, and outside a search.
//
//dist:nodes=1
func TestTicketsLibrary(t *testing.T) {
	if _, err := dist.CallAll(t.Context(), dist.Require(t), oversell, struct{}{}); err != nil {
		t.Fatal(err)
	}
}

// TestWithSDK runs the other tests with the build tag that enables the SDK.
func TestWithSDK(t *testing.T) {
	for bug, want := range map[string]string{
		"":            `1 of 2 held.*\n?.*"a ticket is refunded" \(main.go:\d+\)`,
		"oversell":    `(?s)node-1 broke an assertion.*the assertion Always\("no ticket is sold twice"\) failed at .*main.go:\d+.*details: {"left":-1}`,
		"unreachable": `the assertion Unreachable\("a request is not a purchase"\) failed`,
		"library":     `(?s)not collected from the test process.*Always\("the library sells no ticket twice"\) failed`,
		"lock":        `(?s)found a failure.*cannot lock its directory`,
	} {
		cmd := exec.CommandContext(t.Context(), "go", "test", "-tags=enable_antithesis_sdk", "-count=1", "-v", "-run=^TestTickets")
		cmd.Env = append(os.Environ(), "TICKETS_BUG="+bug, "DIST_EXPLORE=", "DIST_EXPLORE_SHRINK=0", "DIST_ARTIFACTS_DIR="+t.TempDir())
		out, err := cmd.CombinedOutput()
		if (err == nil) != (bug == "") || !regexp.MustCompile(want).Match(out) {
			t.Errorf("with the bug %q: %v; want %s in:\n%s", bug, err, want, out)
		}
		t.Logf("with the bug %q:\n%s", bug, out)
	}
}
