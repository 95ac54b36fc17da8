package explore_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/report"
	"github.com/distkit/dist/internal/testenv"
)

func TestGapsFailOnlyWhenStrict(t *testing.T) {
	s := newSubject(t)
	const gap = `not covered: TestSubject: cut: left out: a single node has no links; [^\n]* \[fault:cut\]\n`
	inputs := filepath.Join(s.dir, "testlog.txt")
	s.run("lacks a fault", exitPass, `^`+gap+`PASS\n`, "DIST_ARTIFACTS_KEEP=always", "-test.testlogfile="+inputs)
	if _, err := os.Stat(inputs); err == nil {
		t.Error("go test could cache the run, and then print no gap")
	}

	kept := must(filepath.Glob(filepath.Join(s.dir, "artifacts/*/trial.log")))
	events := must(os.Open(filepath.Join(filepath.Dir(kept[0]), "events.jsonl")))
	defer events.Close()
	var page strings.Builder
	if err := report.Write(&page, must(report.Read(events)), ""); err != nil || !strings.Contains(page.String(), "<p>not covered: TestSubject/trial-1: cut") {
		t.Errorf("the report of the trial lacks the gap: %v", err)
	}

	config := filepath.Join(s.dir, "strict.toml")
	write(config, []byte("strict = true"))
	s.run("lacks a fault", exitFail, gap+`.*allows no gaps.*\nFAIL\n`, "DIST_CONFIG="+config)
	s.run("lacks a fault", exitPass, `^PASS\n`, "DIST_STRICT=1", "DIST_ACCEPT_GAPS=fault:cut@TestSubject")
}

func TestSkippedSearchIsAGap(t *testing.T) {
	s := newSubject(t)
	s.run("skips", exitPass, `^PASS\n`, "DIST_STRICT=1")
	s.run("skips", exitFail, `not covered: TestSubject: the search was skipped: .*not today.*\nFAIL\n`, "DIST_STRICT=1", "DIST_EXPLORE=1ms")
}

func TestUnreplayedPlansAreGaps(t *testing.T) {
	s := newSubject(t)
	s.save("large.json", planOfLarge)
	s.run("new choices", exitPass, `^PASS\n`)
	s.run("skips plans", exitPass, `^not covered: TestSubject: large: its replay was skipped: .*\nPASS\n`)
	s.run("many new choices", exitPass, `^not covered: TestSubject: large: not tried with \d+ combinations.*\nPASS\n`)
}

// The configuration might have been strict, so the gap must not pass.
func TestGapFailsIfTheConfigurationIsInvalid(t *testing.T) {
	t.Setenv("DIST_STRICT", "perhaps")
	r := &result{TB: t}
	account.Report(r, owed.List{owed.Plan.Unmet("large", "its replay was skipped")})
	r.want(`not checked: cannot tell which gaps are allowed: .*DIST_STRICT`)
}

//dist:nodes=1 group=db ports=http,https
//dist:nodes=2 group=api ports=http
func TestServerThatIsNoNodeIsAGap(t *testing.T) {
	testenv.NeedExtended(t)
	t.Setenv("DIST_STRICT", "1")
	//dist:ignore outsideserver the sweep has to notice it
	stub := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("1")) }))
	defer stub.Close()
	s := newShop(t, dist.Require(t), "idempotent")
	s.sweep(explore.Only("eof")).want()

	useless := []explore.Option{explore.Only("eof", "deadlock"), explore.Except("/metrics")}
	s.sweep(useless...).want()
	s.wantLog("[option:Only(deadlock)]")
	s.wantLog("[option:Except(/metrics)]")
	t.Setenv("DIST_STRICT", "all")
	s.sweep(useless...).want("allows no gaps")
	t.Setenv("DIST_STRICT", "1")

	order := s.request
	s.request = func(ctx context.Context, n *dist.Node, id string) error {
		if _, err := postFor(ctx, "http://"+n.Addr("http")+"/idempotent/"+id, stub.URL); err != nil {
			return err
		}
		return order(ctx, n, id)
	}
	s.sweep(explore.Only("eof")).want("allows no gaps")
	s.wantLog("also dials [" + stub.Listener.Addr().String() + "], which is not a node")
}

//dist:nodes=1
func TestUntornWritesAreAGap(t *testing.T) {
	t.Setenv("DIST_STRICT", "1")
	t.Setenv("DIST_ACCEPT_GAPS", `["verify", "recovery"]`)
	t.Run("long", func(t *testing.T) { sweep(t, "a long write").want() })
	t.Run("short", func(t *testing.T) {
		r := sweep(t, "a short write")
		r.want("allows no gaps")
		r.wantLog("no write was torn")
	})
}

//dist:nodes=1
func TestDiskErrorWithoutTargetIsAGap(t *testing.T) {
	testenv.NeedExtended(t)
	r := &result{TB: t}
	explore.DiskErrors(r, nodeWith(t, "one byte"), fill, verify, explore.Only("eio", "short-write"))
	r.wantLog("no file operation can fail in that way; " + owed.Option.Remedy + " [option:Only(short-write)]")
}

// writesOnce returns a store that makes one write of some bytes, and survives anything.
func writesOnce(name string, size int) store {
	return store{name: name, verify: func(context.Context, []string) error { return nil }, fill: func(_ context.Context, ack func(int)) {
		f := must(os.OpenFile("log", os.O_CREATE|os.O_WRONLY|os.O_SYNC, 0o600))
		defer f.Close()
		must(f.WriteString(strings.Repeat("x", size)))
		ack(0)
	}}
}
