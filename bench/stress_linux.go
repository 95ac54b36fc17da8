package main

import (
	"cmp"
	"embed"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// This file measures distkit simulate against x/tools' stress, which runs a test binary again and again.

//go:embed testdata/repeated
var repeatedTests embed.FS

// A repeated is a package in testdata/repeated, which has one test that passes.
type repeated struct {
	name, what     string
	goal, raceGoal float64 // for the ratio; 0 for none
	trials, runs   int     // of each side, without -race
}

var allRepeated = []repeated{
	{"tiny", "a tiny test", 1.0 / 3, 0.5, 4000, 600},
	{"web", "a test with 20 HTTP requests", 1.0 / 3, 0.5, 2000, 300},
	{"setup", "a tiny test behind a costly set-up", 1.0 / 3, 0.5, 1000, 10},
	{"channels", "a test that mostly synchronizes", 2, 0, 200, 200},
	{"heap", "a test with a heap of 128 MiB", 0, 0, 100, 30},
}

func stressLines() (lines []line) {
	for _, r := range allRepeated {
		lines = append(lines, r.line("stress_"+r.name, r.goal, 1), r.line("stress_"+r.name+"_race", r.raceGoal, 5, "-race"))
	}
	return append(lines, line{
		name:    "replay_edit",
		doc:     "CPU time of distkit simulate -seed=1 for the test with HTTP requests, after an edit (goal: ratio ≤ 1.3)",
		floor:   "go test",
		measure: inModule(measureReplay),
		rounds:  9,
	})
}

// line returns a line with some build flags, which make the test so many times slower.
func (r repeated) line(name string, goal float64, slowdown int, flags ...string) line {
	doc := fmt.Sprintf("CPU time of distkit simulate -real=false %v for each seed of %s after the first five, in all processes", flags, r.what)
	if goal > 0 {
		doc += fmt.Sprintf(" (goal: ratio ≤ %.2g)", goal)
	}
	r.trials, r.runs = r.trials/slowdown, max(r.runs/slowdown, 4)
	return line{
		name: name, doc: doc, floor: "stress, for each run of the same test", rounds: 3,
		measure: inModule(func(u *unchanged) sample { return r.measure(u, flags) }),
	}
}

var trialCount = regexp.MustCompile(`simulated in (\d+) trials`)

// measure leaves out the builds of both sides.
func (r repeated) measure(u *unchanged, flags []string) sample {
	u.writeRepeated(r.name)
	if u.err == nil {
		_, u.err = combinedOutput(command(u.ctx, "go", "build", "-o", u.dir, "golang.org/x/tools/cmd/stress"))
	}
	u.run("go", slices.Concat([]string{"test", "-c", "-o", "real.test"}, flags)...)
	simulate := func(count int) (cpu float64, trials int) {
		c := u.run("distkit", slices.Concat([]string{"simulate", "-real=false", fmt.Sprint("-count=", count)}, flags)...)
		if m := trialCount.FindStringSubmatch(c.output); m != nil {
			trials, _ = strconv.Atoi(m[1])
		}
		return c.cpu, trials
	}
	simulate(1) // which fills the build caches
	few, before := simulate(1)
	many, after := simulate(1 + r.trials/5)
	if after <= before {
		u.err = cmp.Or(u.err, fmt.Errorf("the test %s has had only %d trials", r.name, after))
	}
	floor := u.run(filepath.Join(u.dir, "stress"), fmt.Sprint("-count=", r.runs), "-o", filepath.Join(u.dir, "failure-"), "./real.test")
	return sample{ours: (many - few) / float64(after-before), floor: floor.cpu / float64(r.runs)}
}

func measureReplay(u *unchanged) sample {
	u.writeRepeated("web")
	edited := func(program string, args ...string) float64 {
		u.run(program, args...)
		u.write("edited_test.go", fmt.Sprintf("package p\n\nvar edited = %d\n", time.Now().UnixNano()))
		return u.run(program, args...).cpu
	}
	return sample{ours: edited("distkit", "simulate", "-seed=1", "."), floor: edited("go", "test", ".")}
}

func (u *unchanged) writeRepeated(name string) {
	text, err := repeatedTests.ReadFile("testdata/repeated/" + name + "_test.go.txt")
	u.err = cmp.Or(u.err, err)
	u.write("p_test.go", string(text))
}
