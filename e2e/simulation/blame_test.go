//go:build linux && (amd64 || arm64)

package simulation

import (
	"net"
	"strings"
	"testing"
)

func TestLimitsAreNotBlamedOnTheSystem(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	const (
		differ = `on real processes it failed 0 of 3 times\s+the two modes differ`
		file   = `not simulated: the file /proc/self/maps, asked for by node-1 at machine_test.go:\d+`
	)
	for way, want := range map[string][]string{
		"file":        {differ, file, `plan: .*artifacts.*plan.json`},
		"start":       {differ, file},
		"address":     {differ, `not simulated: the address ` + l.Addr().String()},
		"poll":        {differ, `not simulated: the speed of loops`},
		"date":        {differ, `the simulated date is 2030-01-01`, `!not simulated`},
		"sleep":       {`not tried on real processes: the trial takes 1h0m0s`, file},
		"sleep-later": {`no verdict on real processes: (a try was cut off|there was no time)`, file},
	} {
		t.Run(way, func(t *testing.T) {
			p := newProject(t, searches)
			out := p.run("TestLimit", "WAY="+way+" REAL_ADDR="+l.Addr().String(), 1, want...)
			if p.plans() != nil || strings.Count(out, "not simulated") > 1 {
				t.Errorf("a plan was saved, or a probe of the machine is listed:\n%s", out)
			}
		})
	}
}

func TestFailureAfterAFaultByHandIsSaved(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestLimit", "WAY=restart", 1, `not simulated: the file /proc`, `!real processes`)
	p.takePlan()
}

func TestDateCanBeSet(t *testing.T) {
	newProject(t, searches).run("TestLimit", "WAY=date DIST_SIMULATION_DATE=2027-06-30", 0, `5 trials`)
}
