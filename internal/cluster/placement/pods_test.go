package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestPodDeadline(t *testing.T) {
	now := processStart.Add(time.Hour)
	for _, test := range []struct {
		flags map[string]string
		want  time.Time
	}{
		{map[string]string{"timeout": "10m0s"}, processStart.Add(11 * time.Minute)},
		{map[string]string{"timeout": "10m0s", "bench": "."}, now.Add(12 * time.Hour)},
		{map[string]string{"timeout": "10m0s", "fuzz": "FuzzX"}, now.Add(12 * time.Hour)},
		{map[string]string{"timeout": "0s"}, now.Add(12 * time.Hour)},
		{nil, now.Add(12 * time.Hour)},
	} {
		if got := podDeadline(now, func(name string) string { return test.flags[name] }); !got.Equal(test.want) {
			t.Errorf("with %v, pods end after %v, want %v", test.flags, got.Sub(processStart), test.want.Sub(processStart))
		}
	}
}

func TestPassEnv(t *testing.T) {
	env := []string{"APP_A=1", "APP=2", "APPLE=3", "DIST_SEED=4", "GORACE=5", "GOPROXY=6", "HOME=/7", "TOKEN=APP_", "DIST_TOKEN=8"}
	for _, test := range []struct{ list, want []string }{
		{nil, []string{"DIST_SEED=4", "GORACE=5"}},
		{[]string{"APP", "HOME"}, []string{"APP=2", "DIST_SEED=4", "GORACE=5"}},
		{[]string{"APP_*"}, []string{"APP_A=1", "DIST_SEED=4", "GORACE=5"}},
	} {
		if got := PodEnvironment(env, test.list); !slices.Equal(got, test.want) {
			t.Errorf("%q passes %q, want %q", test.list, got, test.want)
		}
	}
	if PodEnvironment(nil, nil) == nil {
		t.Error("no variables are passed as nil, which gives a program all of them")
	}
}

func TestWithheld(t *testing.T) {
	env := []string{"HOME=/", "DIST_SEED=1", "DIST_STRICT=1", "SENT=1", "GITHUB_SHA=1", "ZONE=hunter2"}
	if got := Withheld(env, []string{"*"}, ""); got != "" {
		t.Errorf("nothing is withheld, but the note is %q", got)
	}
	if got := Withheld(env, []string{"SENT"}, ""); !strings.Contains(got, ": ZONE, GITHUB_SHA; ") || !strings.Contains(got, "pass_env") {
		t.Errorf("got %q", got)
	}
	for i := range 100 {
		env = append(env, fmt.Sprintf("APP_%02d=1", i))
	}
	if got := Withheld(env, []string{"SENT"}, "panic: $ZONE is not set"); !strings.Contains(got, ": ZONE, APP_00, ") || !strings.Contains(got, "APP_18 and 82 more; ") {
		t.Errorf("got %q", got)
	}
}
