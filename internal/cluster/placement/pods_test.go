package placement

import (
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/config"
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
	env := []string{"APP_A=1", "APP=2", "APPLE=3", "DIST_SEED=4", "GORACE=5", "GOPROXY=6", "HOME=/7", "TOKEN=APP_"}
	for _, test := range []struct{ list, want []string }{
		{[]string{}, []string{"DIST_SEED=4", "GORACE=5"}},
		{[]string{"APP", "HOME"}, []string{"APP=2", "DIST_SEED=4", "GORACE=5"}},
		{[]string{"APP_*"}, []string{"APP_A=1", "DIST_SEED=4", "GORACE=5"}},
	} {
		if got := PodEnvironment(env, config.Kubernetes{PassEnv: &test.list}); !slices.Equal(got, test.want) {
			t.Errorf("%q passes %q, want %q", test.list, got, test.want)
		}
	}
	if PodEnvironment(nil, config.Kubernetes{PassEnv: &[]string{}}) == nil {
		t.Error("no variables are passed as nil, which gives a program all of them")
	}
}

func TestSecretNames(t *testing.T) {
	got := secretNames([]string{
		"GITHUB_TOKEN=x", "AWS_SECRET_ACCESS_KEY=x", "DEPLOY_KEY=x", "db_pass=x", "DATABASE_URL=postgres://u:p@db/x",
		"NPM_TOKEN=", "OLDPWD=/", "SSH_AUTH_SOCK=/s", "KEYBOARD=us", "GOPATH=/go", "SERVER=https://example.com",
	})
	if want := []string{"AWS_SECRET_ACCESS_KEY", "DATABASE_URL", "DEPLOY_KEY", "GITHUB_TOKEN", "db_pass"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
