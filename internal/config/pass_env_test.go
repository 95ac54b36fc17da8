package config

import (
	"strings"
	"testing"
)

func TestPassEnv(t *testing.T) {
	if got := mustLoad(t, "").Kubernetes.PassEnv; got != nil {
		t.Errorf("the default is %q, want nil", *got)
	}
	if got := mustLoad(t, "[kubernetes]\npass_env = []").Kubernetes.PassEnv; got == nil || len(*got) > 0 {
		t.Errorf("an empty list is read as %v", got)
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
