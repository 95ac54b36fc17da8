package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// This file measures what a verdict of distkit simulate costs in CI.

// trialsOnlyRelease is the floor for a whole module. It is the last release whose command does not run go test too.
const trialsOnlyRelease = "6a951742"

// The sizes of the generated modules, in tests.
const (
	typicalPackages = 4
	typicalTests    = 75 // in each package
	fewTests        = 100
	manyTests       = 10 * fewTests
)

// verdictLines pass -count=1 wherever a cached pass would hide the work.
var verdictLines = []line{{
	name:    "unchanged_module",
	doc:     fmt.Sprintf("CPU time of distkit simulate -real=false for %d mixed tests in %d packages (goal: ratio ≤ 1)", typicalPackages*typicalTests, typicalPackages),
	floor:   "the command of " + trialsOnlyRelease,
	measure: inModule(func(u *unchanged) sample { return measureModule(u, false) }),
	rounds:  3,
}, {
	name:    "unchanged_real",
	doc:     "the same without -real=false (goal: ratio ≤ 1)",
	floor:   "that command, and go test",
	measure: inModule(func(u *unchanged) sample { return measureModule(u, true) }),
	rounds:  3,
}, {
	name:    "unchanged_cached",
	doc:     "wall time of distkit simulate for that module, when nothing has changed since the last run (goal: ratio ≤ 2)",
	floor:   "a cached go test",
	measure: inModule(measureCached),
	rounds:  3,
}, {
	name:    "unchanged_growth",
	doc:     fmt.Sprintf("CPU time of distkit simulate for %d small concurrent tests in one package (goal: ratio ≤ 10)", manyTests),
	floor:   fmt.Sprint("for ", fewTests),
	measure: inModule(func(u *unchanged) sample { return measureGrowth(u, false) }),
	rounds:  3,
}, {
	name:    "unchanged_pair",
	doc:     "the same, if one of the tests pollutes a much later one and the command has to find the two (goal: ratio ≤ 10)",
	floor:   fmt.Sprint("for ", fewTests),
	measure: inModule(func(u *unchanged) sample { return measureGrowth(u, true) }),
	rounds:  3,
}}

func measureModule(u *unchanged, withReal bool) sample {
	released := u.buildRelease(trialsOnlyRelease)
	u.writeTypical()
	cpu := func(program string, args ...string) float64 {
		u.run(program, append(slices.Clip(args), "-run=Empty", "./...")...) // which fills the build caches
		return u.run(program, append(args, "-count=1", "./...")...).cpu
	}
	s := sample{ours: cpu("distkit", "simulate", fmt.Sprint("-real=", withReal)), floor: cpu(released, "simulate")}
	if withReal {
		s.floor += cpu("go", "test")
	}
	return s
}

// buildRelease builds the distkit of an earlier revision, and returns its path.
func (u *unchanged) buildRelease(revision string) string {
	root := filepath.Join(u.dir, "_"+revision) // ./... leaves out such a name
	if u.err == nil {
		u.err = extractRevision(u.ctx, revision, root)
	}
	// With -trimpath the rounds share the build cache, although each has a directory of its own.
	program := filepath.Join(root, "distkit")
	u.run("go", "build", "-C", root, "-trimpath", "-buildvcs=false", "-o", program, "./cmd/distkit")
	return program
}

func measureCached(u *unchanged) (s sample) {
	u.writeTypical()
	u.run("distkit", "simulate", "./...")
	u.run("go", "test", "./...")
	const turns = 5 // since each is short, and the first runs are not
	for range turns {
		s.ours += u.run("distkit", "simulate", "./...").wall / turns
		floor := u.run("go", "test", "./...")
		s.floor += floor.wall / turns
		if u.err == nil && strings.Count(floor.output, "(cached)") != typicalPackages {
			u.err = fmt.Errorf("go test has not cached its results:\n%s", floor.output)
		}
	}
	return s
}

// measureGrowth compares two packages that differ only in size. With hasPair, a run counts only if it fails and names both
// tests: to miss the failure would be cheap.
func measureGrowth(u *unchanged, hasPair bool) sample {
	cpu := func(n int) float64 {
		pkg := fmt.Sprint("./tests", n)
		u.write(pkg+"/p_test.go", growingPackage(n, hasPair))
		u.run("distkit", "simulate", "-run=Empty", pkg)
		if !hasPair {
			return u.run("distkit", "simulate", "-count=1", pkg).cpu
		}
		c := u.runWithStatus(1, "distkit", "simulate", "-count=1", pkg)
		if u.err == nil && !(strings.Contains(c.output, "TestPollutes") && strings.Contains(c.output, "TestNeedsDefault")) {
			u.err = fmt.Errorf("distkit simulate has not named both tests of the failure:\n%s", c.output)
		}
		return c.cpu
	}
	return sample{ours: cpu(manyTests), floor: cpu(fewTests)}
}

// growingPackage returns the source of n tests. The pair is at neither end, where a search would come across it at once.
func growingPackage(n int, hasPair bool) string {
	var text strings.Builder
	text.WriteString(growingHeader)
	for i := 1; i < n; i++ { // TestEmpty is the first
		switch {
		case hasPair && i == n/7:
			text.WriteString("\nfunc TestPollutes(t *testing.T) { limit = 0 }\n")
		case hasPair && i == n*6/7:
			text.WriteString("\nfunc TestNeedsDefault(t *testing.T) { needDefault(t) }\n")
		default:
			fmt.Fprintf(&text, "\nfunc TestEcho%d(t *testing.T) { echo(t, %[1]d) }\n", i)
		}
	}
	return text.String()
}

const growingHeader = `package p

import "testing"

func TestEmpty(t *testing.T) {}

func echo(t *testing.T, n int) {
	c := make(chan int)
	go func() { c <- n }()
	if got := <-c; got != n {
		t.Error("got", got)
	}
}

var limit = 10

func needDefault(t *testing.T) {
	if limit != 10 {
		t.Error("the limit is", limit)
	}
}
`

// typicalMix has the functions of typicalHeader in proportion. Most tests of a project are sequential, and need only one seed.
var typicalMix = []string{"pure", "table", "concurrent", "pure", "table", "sleeping", "pure", "table", "concurrent", "networked"}

// writeTypical writes packages that resemble those of a real module. All of their tests can be simulated, and pass.
func (u *unchanged) writeTypical() {
	for pkg := range typicalPackages {
		var text strings.Builder
		text.WriteString(typicalHeader)
		for i := 1; i < typicalTests; i++ { // TestEmpty is the first
			kind := typicalMix[i%len(typicalMix)]
			fmt.Fprintf(&text, "\nfunc Test%d_%s(t *testing.T) { %[2]s(t, %d) }\n", i, kind, pkg+i)
		}
		u.write(fmt.Sprintf("typical%d/p_test.go", pkg), text.String())
	}
}

const typicalHeader = `package p

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
)

func TestEmpty(t *testing.T) {}

func pure(t *testing.T, n int) {
	var want, got []int
	for i := range 500 {
		want = append(want, i*n%101)
	}
	slices.Sort(want)
	text, _ := json.Marshal(want)
	if err := json.Unmarshal(text, &got); err != nil || !slices.Equal(got, want) {
		t.Error(got, err)
	}
}

func table(t *testing.T, n int) {
	for base := 2; base <= 9; base++ {
		t.Run(strconv.Itoa(base), func(t *testing.T) {
			if n%3 == 0 {
				t.Parallel()
			}
			if got, err := strconv.ParseInt(strconv.FormatInt(int64(n), base), base, 0); err != nil || got != int64(n) {
				t.Error(got, err)
			}
		})
	}
}

func concurrent(t *testing.T, n int) {
	t.Parallel()
	var mu sync.Mutex
	var workers sync.WaitGroup
	jobs, sum := make(chan int), 0
	for range 4 {
		workers.Go(func() {
			for job := range jobs {
				mu.Lock()
				sum += job
				mu.Unlock()
			}
		})
	}
	for range 200 {
		jobs <- n
	}
	close(jobs)
	workers.Wait()
	if sum != 200*n {
		t.Error("the sum is", sum)
	}
}

func sleeping(t *testing.T, n int) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(20+n%30)*time.Millisecond)
	defer cancel()
	for ctx.Err() == nil {
		time.Sleep(5 * time.Millisecond)
	}
}

func networked(t *testing.T, n int) {
	want := strconv.Itoa(n)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, want) }))
	defer s.Close()
	for range 10 {
		reply, err := s.Client().Get(s.URL)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(reply.Body)
		reply.Body.Close()
		if err != nil || string(got) != want {
			t.Errorf("%q, %v", got, err)
		}
	}
}
`
