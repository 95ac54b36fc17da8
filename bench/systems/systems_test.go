package main

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestRateHasPoissonsInterval(t *testing.T) {
	// The exact bounds are quantiles of the chi-squared distribution.
	for _, exact := range []struct {
		failing   int
		low, high float64
	}{{0, 0, 3.69}, {1, 0.025, 5.57}, {10, 4.80, 18.39}, {100, 81.36, 121.63}} {
		rate, low, high := count{failing: exact.failing, cpu: 30 * time.Second}.rate()
		if rate != 2*float64(exact.failing) || math.Abs(low-2*exact.low) > 0.06 || math.Abs(high-2*exact.high) > 0.06 {
			t.Errorf("%d failures in half a minute: got %v (%v to %v), want twice %+v", exact.failing, rate, low, high, exact)
		}
	}
}

func TestTable(t *testing.T) {
	log := system{name: "log"}
	var out strings.Builder
	table := newTable(&out, []subject{{log, noBug}, {log, "first"}, {log, "second"}}, []variant{{theme: allThemes}}, 2)
	for _, row := range []int{2, 1, 0, 2, 0, 1} { // searches end in any order
		table.add(row, 0, count{searches: 1, trials: 10, failing: 1 + row, finds: 1, cpu: time.Minute})
	}
	err := table.finish()
	const want = `log/none +2/2; 2/20; .*\nlog/first +2/2; 4/20; .*\nlog/second +2/2; 6/20; .*\nall bugs +4/4; 10/40; 2.5 \(1.2 to 4.6\)\n$`
	if !regexp.MustCompile(want).MatchString(out.String()) {
		t.Errorf("got\n%swant it to match %s", &out, want)
	}
	if !strings.Contains(fmt.Sprint(err), "log/none has failed") {
		t.Errorf("the error for a correct system that fails is %v", err)
	}
}

func TestSubjects(t *testing.T) {
	for args, want := range map[string]string{
		"shards":                          "[shards/none shards/read-while-frozen ",
		"zoo/forward-retry cache/none":    "[zoo/forward-retry cache/none]",
		"zoo/forward-retry,compact-first": "[zoo/forward-retry,compact-first]",
		"cache/bug-1,bug-2":               `cache has no bug called "bug-1,bug-2"`,
		"shards/name":                     `shards has no bug called "name"`,
		"server":                          `no system is called "server"`,
	} {
		subjects, err := subjectsOf("../..", strings.Fields(args))
		if got := fmt.Sprint(subjects, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}
