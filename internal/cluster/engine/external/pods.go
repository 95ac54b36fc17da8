package external

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/podnode"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A PodMaker creates pods in which this binary runs. It implements podnode.Provider.
type PodMaker struct {
	*Engine
	Settings func() PodRequest // returns the fields of a request that configure the pod itself; a Path replaces this binary
}

// podTime is how long it may take to create a pod and pull its image, on top of ScheduleTimeout.
const podTime = 10 * time.Minute

// Pod implements podnode.Provider.
func (m PodMaker) Pod(ctx context.Context, dir string) (podnode.Pod, error) {
	const op = "make a pod"
	c, err := m.open(ctx)
	if err != nil {
		return podnode.Pod{}, err
	}
	r := m.Settings()
	r.Dir, r.Env = dir, []string{podnode.EnvAgent + "=" + dir}
	if r.Path == "" {
		if r.Path, err = binary(); err != nil {
			return podnode.Pod{}, failed(op, problem(err))
		}
	}
	limited, cancel := context.WithTimeout(ctx, podTime+r.ScheduleTimeout)
	defer cancel()
	made, err := call[Pod](limited, c.conn, methodPod, op, r)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = failed(op, &Problem{Code: diagnostics.EngineStart, Text: fmt.Sprintf("the pod is not running after %v", podTime+r.ScheduleTimeout)})
	}
	if e, ok := errors.AsType[*engine.Error](err); ok {
		// A credential plugin explains its failure only on standard error: client-go reports just the exit status.
		for _, line := range engine.Tail(c.log, 10) {
			e.Failure.Details = append(e.Failure.Details, "stderr: "+line)
		}
	}
	if err != nil {
		return podnode.Pod{}, err
	}
	stream, err := c.passed(op, made.Stream)
	if err != nil {
		return podnode.Pod{}, err
	}
	return podnode.Pod{Name: made.Name, Stream: stream, Lost: func() string { return m.why(made.Name) }}, nil
}

// whyTime is how long it may take to learn what has happened to a pod.
const whyTime = 5 * time.Second

func (m PodMaker) why(pod string) string {
	ctx, cancel := context.WithTimeout(context.Background(), whyTime)
	defer cancel()
	c, err := m.open(ctx)
	if err != nil {
		return err.Error()
	}
	text, err := call[string](ctx, c.conn, methodWhy, "look at a pod", pod)
	if err != nil {
		return "nobody can say why: " + err.Error()
	}
	return text
}
