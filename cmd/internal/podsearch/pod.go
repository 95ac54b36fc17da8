package podsearch

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/podnode"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A pod belongs to one worker.
type pod struct {
	engine  *podnode.Engine
	at      *engine.Away
	bundles map[*Bundle]bool // the bundles that the pod has received
}

// newPod creates a pod. The engine sees it as a cluster of one node that is never released, so no other cluster
// gets the pod.
func newPod(ctx context.Context, e *podnode.Engine) (*pod, error) {
	network, err := e.Join(ctx, podnode.Nodes{Cluster: rand.Text(), Count: 1, Pods: math.MaxInt})
	if err != nil {
		return nil, err
	}
	at := network.Away(0)
	at.InPod, at.Beside = true, true
	return &pod{engine: e, at: at, bundles: make(map[*Bundle]bool)}, nil
}

func (p *pod) receive(ctx context.Context, b *Bundle) error {
	if p.bundles[b] {
		return nil
	}
	p.bundles[b] = true
	return p.engine.Prepare(ctx, engine.Directory{Path: b.dir, Away: p.at, Copy: map[string]string{".": b.dir}})
}

func (p *pod) start(ctx context.Context, c engine.Command) (engine.Node, error) {
	c.Away = p.at
	return p.engine.Run(ctx, c)
}

// lossOf returns an error if the process exited because its pod is gone, and nil otherwise.
func lossOf(n engine.Node) error {
	_, why, lost := strings.Cut(strings.Join(engine.LogTail(n), "\n"), diagnostics.PodGone)
	if !lost {
		return nil
	}
	return &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Code: diagnostics.NodePodGone, Op: "search in a pod", Err: errors.New(why)}}
}

func isLost(err error) bool {
	e, ok := errors.AsType[*engine.Error](err)
	return ok && e.Code == diagnostics.NodePodGone
}

// A podDir is a directory in a pod. It implements remoteDir.
type podDir struct {
	*pod
	path string
}

// listScript needs only a shell, as the engine does.
const listScript = `for f in */* */*/*; do if [ -f "$f" ]; then printf '%s\n' "$f"; fi; done`

func (d podDir) list(ctx context.Context) ([]string, error) {
	sh, err := d.start(ctx, engine.Command{Path: "sh", Args: []string{"-c", listScript}, Dir: d.path})
	if err != nil {
		return nil, err
	}
	defer os.Remove(sh.LogFile())
	select {
	case <-sh.Done():
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if exit := sh.Exit(); exit.Code != 0 {
		return nil, cmp.Or(lossOf(sh), fmt.Errorf("list the results in a pod: %v", &exit))
	}
	names, err := nodefiles.Read(sh.LogFile())
	return strings.Split(string(names), "\n"), err
}

func (d podDir) read(ctx context.Context, name string) ([]byte, error) {
	return d.engine.ReadFile(ctx, engine.Directory{Path: d.path, Away: d.at}, name)
}
