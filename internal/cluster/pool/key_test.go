package pool

import (
	"testing"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/config"
)

// TestKey checks which differences between two requests need different clusters.
func TestKey(t *testing.T) {
	base := func() *lease.Request {
		return &lease.Request{Groups: []lease.Group{{Program: &config.Program{Name: "kv"}, Nodes: 3}}, Dir: "/m", Env: []string{"A=1", "PWD=/x"}}
	}
	for name, tt := range map[string]struct {
		change func(*lease.Request)
		same   bool
	}{
		"who":       {func(r *lease.Request) { r.Who = "TestX" }, true},
		"shared":    {func(r *lease.Request) { r.Shared = true }, true},
		"time":      {func(r *lease.Request) { r.Groups[0].Start, r.Groups[0].Ready, r.Groups[0].Grace = 1, 2, 3 }, true},
		"directory": {func(r *lease.Request) { r.Env = []string{"A=1", "PWD=/y"} }, true},
		"coverage":  {func(r *lease.Request) { r.Env = append(r.Env, "GOCOVERDIR=/tmp/1") }, true},
		"nodes":     {func(r *lease.Request) { r.Groups[0].Nodes = 2 }, false},
		"program":   {func(r *lease.Request) { r.Groups[0].Program.Args = []string{"-x"} }, false},
		"module":    {func(r *lease.Request) { r.Dir = "/n" }, false},
		"flags":     {func(r *lease.Request) { r.Flags.Args = []string{"-race"} }, false},
		"build env": {func(r *lease.Request) { r.Flags.Env = []string{"CGO_ENABLED=0"} }, false},
		"env":       {func(r *lease.Request) { r.Env = []string{"A=2"} }, false},
		"network":   {func(r *lease.Request) { r.Network.Range = "127.5.0.0/16" }, false},
		"faults":    {func(r *lease.Request) { r.Faults = true }, false},
		"disks":     {func(r *lease.Request) { r.Disks = true }, false},
		"pods":      {func(r *lease.Request) { r.Pods = new(config.Kubernetes) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := base()
			tt.change(r)
			if same := keyOf(r) == keyOf(base()); same != tt.same {
				t.Errorf("the same cluster: %v, want %v", same, tt.same)
			}
		})
	}
	if d := base().Mismatch(base().Shape(), "", ""); d != "" {
		t.Errorf("differences of the same: %s", d)
	}
}

// TestPassEnvKey checks that clusters are shared by the contents of pass_env.
func TestPassEnvKey(t *testing.T) {
	key := func(list []string) string { return keyOf(&lease.Request{Pods: &config.Kubernetes{PassEnv: list}}) }
	first, same := []string{"A"}, []string{"A"}
	if key(first) != key(same) || key(first) == key([]string{"B"}) {
		t.Error("the key of a cluster does not follow pass_env")
	}
}
