package exit

import "testing"

// A verdict is written as the name of its excuse, or as one of these.
const (
	fails  = "fails"
	caused = "caused by dist"
)

func describe(v Verdict) string {
	switch {
	case v.Fails && v.Excuse != nil:
		return "fails in spite of " + v.Excuse.Name
	case v.Fails:
		return fails
	case v.Excuse != nil:
		return v.Excuse.Name
	}
	return caused
}

func TestRules(t *testing.T) {
	const expected, finished, deprived, unclean = "expected exit", "finished", "missing dependency", "unclean stop"
	for _, test := range []struct {
		name                   string
		facts                  Facts
		ordinary, trial, sweep string
	}{
		{"crash", Facts{}, fails, fails, fails},
		{"kill", Facts{Cause: Requested}, caused, caused, caused},
		{"crash on the stop signal", Facts{Cause: CrashedStopping, Awaited: true}, fails, fails, fails},

		{"job finishes", Facts{Completed: true}, finished, finished, fails},
		{"server finishes", Facts{Completed: true, HasPorts: true}, fails, fails, fails},
		{"awaited server finishes", Facts{Completed: true, HasPorts: true, Awaited: true}, expected, expected, fails},

		{"awaited", Facts{Awaited: true}, expected, expected, fails},
		{"awaited panic", Facts{Awaited: true, Panicked: true}, expected, fails, fails},
		{"awaited on a shared cluster", Facts{Awaited: true, Shared: true}, fails, fails, fails},
		{"awaited, but reported", Facts{Awaited: true, Reported: true}, fails, fails, fails},
		{"panic as a peer is stopped", Facts{Moment: InTeardown, Panicked: true}, unclean, fails, fails},

		{"error status on the stop signal", Facts{Cause: UncleanStop}, unclean, unclean, unclean},
		{"ignores the test's Stop", Facts{Cause: UncleanStop, IgnoredStop: true}, fails, fails, fails},
		{"ignores a stop during faults", Facts{Cause: UncleanStop, IgnoredStop: true, Moment: InFaults}, unclean, unclean, unclean},

		{"recovered defect", Facts{Recovered: true, Defect: true, Outage: CurrentOutage}, fails, fails, fails},
		{"recovered panic(err)", Facts{Recovered: true}, caused, caused, caused},
		{"recovered defect on a failed disk", Facts{Cause: DiskFault, Recovered: true, Defect: true}, "disk exit", "disk exit", "disk exit"},

		{"during an outage", Facts{Outage: CurrentOutage}, fails, deprived, deprived},
		{"panic(err) during an outage", Facts{Outage: CurrentOutage, Panicked: true}, fails, deprived, deprived},
		{"defect during an outage", Facts{Outage: CurrentOutage, Disconnected: true, Defect: true}, fails, fails, fails},
		{"after an outage", Facts{Outage: EarlierOutage}, fails, fails, fails},
		{"network error after an outage", Facts{Outage: EarlierOutage, Disconnected: true}, fails, deprived, deprived},
		{"network error without an outage", Facts{Disconnected: true}, fails, fails, fails},
		{"job finishes during an outage", Facts{Outage: CurrentOutage, Completed: true}, finished, finished, deprived},
		{"job gives up with status 0", Facts{Outage: CurrentOutage, Completed: true, Disconnected: true}, finished, deprived, deprived},
		{"crash on the stop signal during an outage", Facts{Cause: CrashedStopping, Outage: CurrentOutage}, fails, fails, fails},
	} {
		f := test.facts
		if f.Cause == "" {
			f.Cause = Crashed
		}
		if f.Moment == "" {
			f.Moment = InTest
		}
		got := [...]string{describe(Ordinary.Judge(f)), describe(Trial.Judge(f)), describe(Sweep.Judge(f))}
		if want := [...]string{test.ordinary, test.trial, test.sweep}; got != want {
			t.Errorf("%s: an ordinary test, a trial and a sweep say %q, want %q", test.name, got, want)
		}
	}
}
