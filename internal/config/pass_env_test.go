package config

import (
	"strings"
	"testing"
)

func TestPassEnv(t *testing.T) {
	if got := mustLoad(t, "").Kubernetes.PassEnv; len(got) > 0 {
		t.Errorf("the default is %q, want none", got)
	}
	for value, want := range map[string]string{
		`["*_URL"]`: "has a * before its end",
		`["A=1"]`:   "is not the name of a variable",
		`["A,B"]`:   "is not the name of a variable",
		`"A"`:       "it must be a list",
	} {
		if got := strings.Join(messages(t, "[kubernetes]\npass_env = "+value), "\n"); !strings.Contains(got, want) {
			t.Errorf("pass_env = %s: got %q, want %q", value, got, want)
		}
	}
}

func TestIsOverride(t *testing.T) {
	for name, want := range map[string]bool{
		"DIST_STRICT": true, "DIST_CI_MAX_NODES": true, "DIST_PROGRAM_MY_DB_READY_LOG": true, "DIST_ATTACH_DB_NODES": true,
		"DIST_CI_TOKEN": false, "DIST_PROGRAM_TOKEN": false, "DIST_SIGNING_SEED": false, "STRICT": false,
	} {
		if IsOverride(name) != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}
