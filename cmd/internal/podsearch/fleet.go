// Package podsearch runs the shards of a search in pods, and copies their results to this machine.
//
// The pods are managed by package podnode, with a test binary as the agent. A pod exits when its stream closes, and
// the engine deletes the pods when this process exits for any reason.
package podsearch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/external"
	"github.com/distkit/dist/internal/cluster/engine/podnode"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/search/shard"
)

// MaxPods is the maximum number of pods in a Job. This process keeps a stream open to each pod.
const MaxPods = 1000

// A Fleet has the bundles and the pods of one command.
type Fleet struct {
	local *process.Engine
	root  string  // the run's directory, here and in each pod
	first *Bundle // its settings apply, and its binary is the agent
}

// Open returns a Fleet without pods. Its files are removed by Close, or when this process is killed.
func Open() (*Fleet, error) {
	if runtime.GOOS != "linux" {
		return nil, errors.New("-pods needs Linux, since the pods run what this machine builds: run it in CI or in a container")
	}
	local := process.New()
	root, err := local.Root()
	if err != nil {
		return nil, err
	}
	local.Guard()
	return &Fleet{local: local, root: root}, nil
}

// Close removes the bundles.
func (f *Fleet) Close() error { return f.local.Close() }

// A Search is one call of explore.Run.
type Search struct {
	Bundle *Bundle
	shard.Call
	Results string // gets a subdirectory for each shard
}

// A Job describes the searches to run. Each of its pods runs all searches, one after the other.
type Job struct {
	Searches []Search
	Pods     int
	Share    time.Duration // the time for each search in each pod
	Failures int           // a shard stops after this many failures
	Env      []string      // the tests' environment, before pass_env is applied
	Log      *log.Logger
}

// timeout returns the -timeout for a test binary. It leaves ample time for replaying and shrinking, and only serves
// to stop a binary that hangs.
func (j Job) timeout() time.Duration {
	return j.Share + time.Hour + time.Duration(j.Failures)*10*time.Minute
}

// Run runs the job. It returns when all pods have finished, or soon after ctx is done, and deletes the pods. It
// returns the last result of each shard, even if the disk had no space to store it. The error comes from the first
// pod that gave up.
func (f *Fleet) Run(ctx context.Context, j Job) ([]*shard.Result, error) {
	maker := external.PodMaker{Engine: external.New("kubernetes", f.local.Root), Settings: func() external.PodRequest { return f.request(j) }}
	maker.From(external.Source{Dir: f.first.pkg})
	pods := podnode.New(maker, f.local.Root)
	all, passEnv := j.Env, slices.Concat(f.first.config.Kubernetes.PassEnv, overrides(j.Env))
	j.Env = placement.PodEnvironment(all, passEnv)

	if f.first.config.Kubernetes.Patch == "" {
		j.Log.Print("the pods have no FUSE, so no power failures or disk faults: the key kubernetes.patch can allow them (docs/reference/pods.md)")
	}
	defer context.AfterFunc(ctx, func() { j.Log.Print("fetching the last results, and deleting the pods") })()

	p := newProgress(j.Log, func(failure string) string { return placement.Withheld(all, passEnv, failure) })
	errs := make([]error, j.Pods)
	var wg sync.WaitGroup
	for i := range j.Pods {
		w := &worker{Job: j, name: fmt.Sprint("pod-", i+1), engine: pods, root: f.root, progress: p}
		// Rotate the order, so that every search has run in some pods if the command is stopped early.
		first := i % len(j.Searches)
		w.Searches = slices.Concat(j.Searches[first:], j.Searches[:first])
		wg.Go(func() { errs[i] = w.run(ctx) })
	}
	wg.Wait()
	if err := pods.Close(); err != nil {
		j.Log.Printf("cannot delete the pods, which have the label dist.run=%s: %v", filepath.Base(f.root), err)
	}
	return p.results(), cmp.Or(errs...)
}

// overrides returns the names of the variables that override the configuration, which the tests in the pods read again.
func overrides(env []string) (names []string) {
	for _, v := range env {
		if name, _, _ := strings.Cut(v, "="); config.IsOverride(name) {
			names = append(names, name)
		}
	}
	return names
}

// request returns the pod request. It reserves as many resources as a pod may use, unless the user has configured
// otherwise. The default requests are meant for idle nodes, and would put all shards on one machine.
func (f *Fleet) request(j Job) external.PodRequest {
	s, defaults := f.first.config.Kubernetes, config.Default().Kubernetes
	if s.CPURequest == defaults.CPURequest {
		s.CPURequest = s.CPU
	}
	if s.MemoryRequest == defaults.MemoryRequest {
		s.MemoryRequest = s.Memory
	}
	r := placement.PodRequest(s, time.Now().Add(s.ScheduleTimeout+time.Duration(len(j.Searches))*j.timeout()+time.Hour))
	r.Path = f.first.binary()
	return r
}
