package main

import (
	"fmt"
	"math"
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

func TestSumsLeaveOutTheCorrectSystem(t *testing.T) {
	var out strings.Builder
	table := newTable(&out, []variant{{theme: allThemes}}, 2)
	for failing, bug := range []string{noBug, "first", "second"} {
		table.add(subject{system{name: "log"}, bug}, []count{{trials: 10, failing: failing, finds: failing, cpu: time.Minute}})
	}
	table.finish()
	if want := "3/4; 3/20; 1.5 (0.3 to 4.4)\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("got\n%swant it to end with %q", &out, want)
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
