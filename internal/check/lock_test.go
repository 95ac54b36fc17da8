package check

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// lockOf is logOf for a lock with a TTL of 100 ms. "get 10-12 a 7" is an acquire of owner a with token 7, from 10 to
// 12 ms. Owners in capitals use another lock. "skew 10-12" is a clock fault.
func lockOf(model, text string) *oplog.Log {
	l := &oplog.Log{Model: model, TTL: 100 * time.Millisecond, Liveness: time.Second}
	funcs := map[string]oplog.Func{"get": oplog.Acquire, "taken": oplog.AcquireMiss, "renew": oplog.Renew, "lost": oplog.RenewMiss, "free": oplog.Release, "quit": oplog.Abandon}
	for op := range strings.SplitSeq(text, "; ") {
		var verb, owner string
		o, s := logOf(model, op).Ops[0], oplog.Step{}
		fmt.Sscanf(op, "%s %d-%d %s %d", &verb, &o.Call, &o.Return, &owner, &s.Position)
		o.Call, o.Return = o.Call*time.Millisecond, o.Return*time.Millisecond
		if verb == "skew" {
			l.Skews = append(l.Skews, oplog.Fault{From: o.Call, To: o.Return})
			continue
		}
		s.Func, s.Value = funcs[strings.Trim(verb, "?!$")], l.Symbols.Value(owner)
		if owner < "a" {
			s.Key = 1
		}
		o.Steps[0] = s
		l.Ops = append(l.Ops, o)
	}
	return l
}

func TestLock(t *testing.T) {
	const evidence = "; get 5000-5001 A; taken 5002-5003 B; renew 5004-5005 A; $get 6000-6001 C"
	for _, c := range [][3]string{
		// Exclusion.
		{Revocable, "get 0-1 a; get 2-3 b; renew 4-5 a; renew 4-5 b", "1 two holders [0 1 2 3]"},
		{Revocable, "get 0-1 a; get 2-3 b; free 4-5 b; renew 6-7 a", "1 two holders [0 1 3]"},
		{Revocable, "get 0-1 a; get 2-3 b; lost 4-5 a", "valid"},
		{Revocable, "get 0-1 a; renew 2-9 a; get 3-4 b; ?renew 10-11 a", "valid"},
		// Tokens.
		{Leased, "get 0-500 a 1; get 200-201 b 2; lost 501-502 a", "valid"},
		{Leased, "get 0-1 a 2; get 200-201 b 1", "1 token regression [0 1]"},
		{Revocable, "get 0-500 a 1; get 200-201 b 2; renew 501-502 a", "1 token regression [0 1 2]"},
		{Leased, "get 0-1 a 1; get 200-201 b 1", "1 reused token [0 1]"},
		{Leased, "get 0-1 a 0; get 200-201 b 1; get 400-401 c 0", "1 reused token [0 2], 1 token regression [1 2]"},
		// Leases.
		{Leased, "get 0-1 a; get 95-96 b", "1 overlapping leases [0 1]"},
		{Leased, "get 0-1 a; get 95-97 b", "valid"},
		{Leased, "get 0-90 a; get 100-101 b; free 300-301 a", "valid"},
		{Leased, "get 0-1 a; renew 80-81 a; ?renew 90-91 a; get 150-151 b", "1 overlapping leases [0 1 3]"},
		{Leased, "get 0-1 a; ?renew 80-81 a; get 150-151 b", "valid"},
		{Leased, "get 0-1 a; ?free 2-50 a; get 3-4 b; quit 5-5 b; get 6-7 c", "valid"},
		{Leased, "get 0-1 a; lost 50-51 a; free 52-53 a", "1 lost lease [0 1]"},
		{Leased, "get 0-1 a; lost 50-150 a", "valid"},
		{Leased, "get 0-1 a; get 110-111 b; free 112-113 a; get 114-115 c; lost 116-117 b", "1 overlapping leases [1 2 3], 1 lost lease [1 2 4]"},
		// Expiry.
		{Leased, "get 0-1 a; $taken 10-11 b; $get 900-901 c", "valid"},
		{Leased, "?get 0-1 a; $taken 10-11 b; $taken 1100-1101 c", "1 stuck lock [0 1 2]"},
		{Leased, "get 0-1 a; $taken 10-11 b; $taken 200-201 c", "unknown"},
		{Leased, "get 0-1 a; $taken 10-11 b; ?$get 1000-1050 c; $taken 1100-1101 d", "unknown"},
		{Leased, "$get 0-1 a; quit 2-2 a; $taken 1100-1101 b", "1 stuck lock [0 2]"},
		{Leased, "$get 0-1 a; quit 2-2 a; $taken 200-201 b", "valid"},
		{Leased, "$get 0-1 a; $taken 1100-1101 b", "valid"}, // the adapter may keep it alive
		// Clocks.
		{Leased, "get 0-1 a; skew 10-11; get 20-21 b; lost 30-31 a", "valid"},
		{Leased, "get 0-1 a; skew 0-2; $taken 10-11 b; $taken 1100-1101 c", "valid"},
		{Leased, "skew 0-1; get 200-201 a; get 220-221 b; skew 400-401", "1 overlapping leases [0 1]"},
		{Leased, "skew 0-9; get 0-1 a 1; get 2-3 b 1; renew 4-5 a", "1 two holders [0 1 2], 1 reused token [0 1 2]"},
		// No workload writes this.
		{Leased, "renew 0-1 a", "unknown"},
	} {
		got := Lock(t.Context(), lockOf(c[0], c[1]+evidence))
		if brief(got) != c[2] || c[2] == "valid" && got.Excused > 0 != strings.Contains(c[1], "skew") {
			t.Errorf("%s, %s:\n got %s, %d excused\nwant %s", c[0], c[1], brief(got), got.Excused, c[2])
		}
	}
	for text, want := range map[string]string{
		"$get 0-1 a; taken 2-3 b; renew 4-5 a":                                "no lock passed",
		"$get 0-1 a; $renew 2-3 a; $free 4-5 a; $taken 6-7 b; $get 200-201 c": "Release never freed a lock",
		"get 0-1 a; renew 4-5 a; $get 200-201 c":                              "Acquire never returned false",
		"get 0-1 a; taken 2-3 b; $get 200-201 c":                              "Renew never returned true",
		"get 0-1 a; taken 2-3 b; renew 4-5 a; get 200-201 c":                  "no final read",
	} {
		if c := Lock(t.Context(), lockOf(Leased, text)); c.Verdict != Unknown || !strings.Contains(c.Reason, want) {
			t.Errorf("%s: %v: %s", text, c.Verdict, c.Reason)
		}
	}
}

func TestLockCoverage(t *testing.T) {
	for text, want := range map[string]string{
		"get 0-1 a; renew 50-51 a; free 60-61 a; get 200-201 b":      "",
		"get 0-1 a; free 2-3 a; get 4-5 b":                           "lease:release",
		"get 0-1 a; quit 2-2 a; get 4-5 b":                           "lease:expiry",
		"get 0-1 a; renew 60-61 a; renew 120-121 a":                  "lease:renewal",
		"get 0-1 a; renew 60-61 a; renew 120-121 a; skew 10-20":      "",
		"get 0-1 a; get 110-111 b; free 120-121 a; renew 130-131 b":  "lease:expiry lease:late-release",
		"get 0-1 a; get 110-111 b; ?free 120-121 a; renew 130-131 b": "lease:expiry",
		"get 0-1 a; get 110-111 b; free 112-113 b; free 120-121 a":   "lease:expiry",
	} {
		all := Lock(t.Context(), lockOf(Leased, text)).EvidenceItems
		var met []string
		for _, item := range all {
			if item.Met {
				met = append(met, item.Name())
			}
		}
		if got := strings.Join(met, " "); got != want || len(all) != 4 {
			t.Errorf("%s: of %d items, it meets %q; want %q", text, len(all), got, want)
		}
	}
}
