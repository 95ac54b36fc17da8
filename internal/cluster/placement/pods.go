package placement

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/external"
	"github.com/distkit/dist/internal/cluster/engine/podnode"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/network/backend"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/testflag"
)

// pods holds the pod engine of one process.
type pods struct {
	plugin   *external.Engine
	engine   *podnode.Engine
	settings atomic.Pointer[config.Kubernetes] // of the latest cluster
}

func newPods(root func() (string, error)) *pods {
	p := &pods{plugin: external.New("kubernetes", root)}
	p.settings.Store(new(config.Kubernetes))
	p.engine = podnode.New(external.PodMaker{Engine: p.plugin, Settings: p.request}, root)
	return p
}

func (p *pods) request() external.PodRequest {
	return PodRequest(*p.settings.Load(), podDeadline(time.Now(), testflag.Value))
}

// PodRequest returns the request for a pod that must terminate at a deadline.
func PodRequest(s config.Kubernetes, deadline time.Time) external.PodRequest {
	defaults := config.Default().Kubernetes
	return external.PodRequest{
		Image: s.Image, Namespace: s.Namespace, CPU: s.CPU, Memory: s.Memory, Deadline: deadline.Unix(),
		CPURequest: cmp.Or(s.CPURequest, defaults.CPURequest), MemoryRequest: cmp.Or(s.MemoryRequest, defaults.MemoryRequest),
		ScheduleTimeout: s.ScheduleTimeout, Patch: s.Patch,
	}
}

// join creates the network of a cluster in pods.
func (p *pods) join(ctx context.Context, cluster string, r *lease.Request, n backend.Nodes) (*podnode.Network, error) {
	p.settings.Store(r.Pods)
	p.plugin.From(external.Source{Dir: r.Dir, Env: r.Env})
	return p.engine.Join(ctx, podnode.Nodes{
		Cluster: cluster, Pods: r.Pods.Pods, Count: n.Count, Ports: n.Ports, Addr: n.Addr, Behind: n.Behind, HostPorts: n.HostPorts,
	})
}

// processStart is close to the time from which -timeout counts.
var processStart = time.Now()

const (
	podMargin  = time.Minute    // how long a pod outlives -timeout
	maxPodLife = 12 * time.Hour // without a -timeout
)

// podDeadline returns when a pod that is created now must terminate. flag looks up a flag of go test.
func podDeadline(now time.Time, flag func(name string) string) time.Time {
	// -timeout does not apply to benchmarks and fuzzing, which run after the tests.
	if d, err := time.ParseDuration(flag("timeout")); err == nil && d > 0 && flag("bench") == "" && flag("fuzz") == "" {
		return processStart.Add(d + podMargin)
	}
	return now.Add(maxPodLife)
}
