//go:build unix

package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

// TestLines measures a line of each kind once, for whether it can be measured at all.
// How long things take is no business of a test. go run ./bench -rounds=1 tries all lines.
func TestLines(t *testing.T) {
	testenv.NeedExtended(t)
	names := []string{"start_1", "call_64b", "reap_3", "idle_memory"} // in the order of the table
	var stdout, stderr bytes.Buffer
	if err := run(t.Context(), []string{"-rounds=1", "-package=..", "-run=^(" + strings.Join(names, "|") + ")$"}, &stdout, &stderr); err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	printed := regexp.MustCompile(`(?m)^BenchmarkDist/(\w+) +1\t *([\d.]+) (?:ns/op|bytes)\t *([\d.]+) floor-(?:ns/op|bytes)\t *([\d.]+) ratio$`).FindAllStringSubmatch(stdout.String(), -1)
	if len(printed) != len(names) {
		t.Fatalf("not the %d lines %v:\n%s", len(names), names, &stdout)
	}
	for i, p := range printed {
		if p[1] != names[i] {
			t.Errorf("got line %s, want %s", p[1], names[i])
		}
		for _, value := range p[2:] {
			if v, err := strconv.ParseFloat(value, 64); v <= 0 || err != nil {
				t.Errorf("some of it was not measured: %s", p[0])
			}
		}
	}
}

// TestEndedEarly ends while the second of three lines is being measured.
func TestEndedEarly(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	measured := func(name string, until int) line {
		return line{name: name, measure: func(ctx context.Context, _ *place, round int) (sample, error) {
			if round == until {
				cancel()
			}
			return sample{ours: 3000 * float64(round+1), floor: 2000}, ctx.Err()
		}}
	}
	var stdout strings.Builder
	err := new(place).measure(ctx, []line{measured("whole", -1), measured("part", 2), measured("none", -1)}, 5, &stdout, io.Discard)
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "with 2 of 5 rounds of part and without the 1 lines after it") {
		t.Errorf("error %v", err)
	}
	var told []string
	for l := range strings.Lines(stdout.String()) {
		if !strings.HasPrefix(l, "#") {
			told = append(told, strings.Join(strings.Fields(l), " "))
		}
	}
	if want := []string{
		"BenchmarkDist/whole 5 9000 ns/op 2000 floor-ns/op 4.500 ratio",
		"BenchmarkDist/part 2 4500 ns/op 2000 floor-ns/op 2.250 ratio",
	}; !slices.Equal(told, want) {
		t.Errorf("told %q, want %q", told, want)
	}
}

// TestNoModule has nowhere to get the module from.
func TestNoModule(t *testing.T) {
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOMODCACHE", t.TempDir())
	var stderr strings.Builder
	if err := run(t.Context(), []string{"-run=distgen|vet"}, io.Discard, &stderr); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"distgen_none", "distgen_some", "vet_overhead"} {
		if !strings.Contains(stderr.String(), "bench: "+name+" is skipped: ") {
			t.Errorf("nothing is said about %s:\n%s", name, &stderr)
		}
	}
}

func TestUsage(t *testing.T) {
	for _, tt := range []struct {
		args []string
		want string // in the error, or on stderr
	}{
		{[]string{"-rounds=0"}, "usage: bench"},
		{[]string{"-run=("}, "usage: bench"},
		{[]string{"start_3"}, "usage: bench"},
		{[]string{"-nonsense"}, "not defined"},
		{[]string{"-run=nothing"}, `no line matches "nothing"`},
		{[]string{"-package=internal/inside"}, "no test file has a TestMain"},
		{[]string{"-package=" + filepath.Join("no", "such")}, "no test file has a TestMain"},
	} {
		var stderr bytes.Buffer
		err := run(t.Context(), tt.args, io.Discard, &stderr)
		if err == nil {
			t.Errorf("bench %q succeeded", tt.args)
		} else if got := err.Error() + "\n" + stderr.String(); !strings.Contains(got, tt.want) {
			t.Errorf("bench %q: %s\nwant %q", tt.args, got, tt.want)
		}
	}
}
