package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/engine"
	"github.com/distkit/dist/internal/engine/away"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A PodMaker creates pods in which this binary runs. It implements away.Provider.
type PodMaker struct {
	*Engine
	Settings func() PodRequest // returns the fields of a request that configure the pod itself; a Path replaces this binary
}

// A scheduler is an engine of pods that honors CPURequest, MemoryRequest and ScheduleTimeout. It has to say so itself: the source
// of an older engine may be built with this version of the package.
type scheduler interface{ HeedsScheduling() }

// A patcher is an engine of pods that applies Patch.
type patcher interface{ AppliesPatch() }

// The values that engines use if they do not implement scheduler.
const (
	fixedCPURequest      = "20m"
	fixedMemoryRequest   = "32Mi"
	fixedScheduleTimeout = 30 * time.Second
)

func (r PodRequest) withDefaults() PodRequest {
	r.CPURequest = cmp.Or(r.CPURequest, fixedCPURequest)
	r.MemoryRequest = cmp.Or(r.MemoryRequest, fixedMemoryRequest)
	r.ScheduleTimeout = cmp.Or(r.ScheduleTimeout, fixedScheduleTimeout)
	return r
}

func (r PodRequest) needsScheduler() bool {
	return r.CPURequest != fixedCPURequest || r.MemoryRequest != fixedMemoryRequest || r.ScheduleTimeout != fixedScheduleTimeout
}

// podTime is how long it may take to create a pod and pull its image, on top of ScheduleTimeout.
const podTime = 10 * time.Minute

// Pod implements away.Provider.
func (m PodMaker) Pod(ctx context.Context, dir string) (away.Pod, error) {
	const op = "make a pod"
	c, err := m.open(ctx)
	if err != nil {
		return away.Pod{}, err
	}
	r := m.Settings().withDefaults()
	switch {
	case r.needsScheduler() && !c.scheduling:
		return away.Pod{}, failed(op, m.tooOldFor("cpu_request, memory_request and schedule_timeout"))
	case r.Patch != "" && !c.patching:
		return away.Pod{}, failed(op, m.tooOldFor("patch"))
	}
	r.Dir, r.Env = dir, []string{away.EnvAgent + "=" + dir}
	if r.Path == "" {
		if r.Path, err = binary(); err != nil {
			return away.Pod{}, failed(op, problem(err))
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
		return away.Pod{}, err
	}
	stream, err := c.passed(op, made.Stream)
	if err != nil {
		return away.Pod{}, err
	}
	return away.Pod{Name: made.Name, Stream: stream, Lost: func() string { return m.why(made.Name) }}, nil
}

func (m PodMaker) tooOldFor(keys string) *Problem {
	return &Problem{
		Code:    diagnostics.EngineVersion,
		Text:    "the engine " + m.name + " is too old for " + keys + " in [kubernetes]",
		Details: []string{"it comes from the module github.com/distkit/dist/engines/kubernetes, or from DIST_ENGINE_KUBERNETES"},
	}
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
