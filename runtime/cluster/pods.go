package cluster

import (
	"context"
	"flag"
	"sync"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/runtime/engine/away"
	"github.com/distkit/dist/runtime/engine/plugin"
)

// Pods are those of one process, in which nodes run that are not on this machine. Nothing is
// started before one is needed.
type Pods struct {
	plugin *plugin.Engine
	engine *away.Engine
	once   sync.Once
	spares *Spares   // starts nodes of the test binary there, and has none ahead of time; set once
	logged *sync.Map // names of the secret-looking variables that have been logged; a pointer keeps Pods comparable

	mu       sync.Mutex
	settings config.Kubernetes
}

// newPods returns the pods of the run that has a directory.
func newPods(root func() (string, error)) *Pods {
	p := &Pods{plugin: plugin.New("kubernetes", root), logged: new(sync.Map)}
	p.engine = away.New(plugin.PodMaker{Engine: p.plugin, Settings: p.request}, root)
	return p
}

// began is when this process has, nearly.
var began = time.Now()

// Pods end a minute after -timeout has ended the tests, or after half a day where nothing does.
const (
	podMargin = time.Minute
	podMost   = 12 * time.Hour
)

// podDeadline is when a pod that is made now has to end. flag returns a flag of go test by its name.
func podDeadline(now time.Time, flag func(name string) string) time.Time {
	// -timeout does not apply to benchmarks and fuzzing, which run after the tests.
	if d, err := time.ParseDuration(flag("timeout")); err == nil && d > 0 && flag("bench") == "" && flag("fuzz") == "" {
		return began.Add(d + podMargin)
	}
	return now.Add(podMost)
}

// testFlag is the value of a flag of go test; "" in a process that is no test binary.
func testFlag(name string) string {
	if f := flag.Lookup("test." + name); f != nil {
		return f.Value.String()
	}
	return ""
}

// current returns the settings of the latest cluster.
func (p *Pods) current() config.Kubernetes {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.settings
}

func (p *Pods) request() plugin.PodRequest {
	s := p.current()
	return plugin.PodRequest{
		Image: s.Image, Namespace: s.Namespace, CPU: s.CPU, Memory: s.Memory, Deadline: podDeadline(time.Now(), testFlag).Unix(),
		CPURequest: s.CPURequest, MemoryRequest: s.MemoryRequest, ScheduleTimeout: s.ScheduleTimeout,
	}
}

// join makes the network of a cluster in pods.
func (p *Pods) join(ctx context.Context, c *cluster, nodes away.Nodes) (*away.Network, error) {
	p.mu.Lock()
	p.settings = c.ask.Kubernetes
	p.mu.Unlock()
	p.plugin.From(plugin.Source{Dir: c.ask.Dir, Env: c.ask.Env})
	nodes.Pods = c.ask.Kubernetes.Pods
	return p.engine.Join(ctx, nodes)
}

// spare returns what starts nodes of the test binary in pods, with their part of the environment that others have.
func (p *Pods) spare(like *Spares) *Spares {
	p.once.Do(func() {
		p.spares = &Spares{engine: p.engine, env: func() []string { return p.environment(like.env(), p.current()) }}
	})
	return p.spares
}

func (p *Pods) close() error { return p.engine.Close() }
