package manager

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Unavailable is returned by Acquire where there is no cluster for the test.
type Unavailable struct {
	Decision  Decision
	Diagnosis *diagnostics.Diagnosis
}

func (u *Unavailable) Error() string { return u.Diagnosis.Error() }

func (u *Unavailable) Unwrap() error { return u.Diagnosis }

// Skip reports whether the test is skipped instead of failed.
func (u *Unavailable) Skip() bool { return u.Decision.Action == Skip }

// refused returns the error for a decision against a cluster.
func (r *Request) refused(d Decision) *Unavailable {
	f := diagnostics.Failure{
		Phase: diagnostics.PhaseLimits, Code: d.Code, Err: errors.New(d.Reason),
		Allowed: d.Limit.Nodes, Source: d.Limit.Source, Asked: max(r.Requirement.Nodes, r.Requirement.Min),
	}
	if r.Requirement.Min > 0 && r.Config.Fallback.Reduce {
		f.Asked, f.Least = r.Requirement.Min, true
	}
	if r.Requirement.Groups != nil {
		want, least, _ := r.Config.Size(r.Requirement)
		f.Asked, f.Least = least, least < want
	}
	f.Files, f.Threads = f.Asked*filesPerNode, f.Asked*threadsPerNode
	switch d.Row {
	case "off", "manual":
		f.Source = r.Config.Source("cluster.mode")
	case "short":
		f.Source = r.Config.Source("cluster.short")
	case "unknown-program", "unknown-port", "attached-small":
		f.Name = r.Requirement.Program
	case "too-large":
		d.Nodes = f.Asked // for the operation
	}
	return r.unavailable(d, f)
}

// failed returns the error for an attempt that failed, or for a failure before the
// attempt. ctx is the context of the test.
func (r *Request) failed(ctx context.Context, d Decision, err error, tried []Try, begin time.Time) *Unavailable {
	f := clustererr.Of(err, diagnostics.Failure{Phase: diagnostics.PhasePrepare})
	waited := f.Code == diagnostics.LimitMachine || f.Code == diagnostics.ClusterBusy // for other tests
	if f.Limit == 0 && (!waited || r.Requirement.Timeout > 0) {
		f.Limit = r.StartTimeout()
	}
	if f.Elapsed == 0 {
		f.Elapsed = time.Since(begin)
	}
	if p := r.Config.Programs[r.Requirement.Program]; p != nil && f.Code == diagnostics.ProgramNotReady &&
		r.Requirement.Timeout > 0 && r.Requirement.Timeout < r.Config.ReadyTimeout(p.Ready) {
		f.Source = diagnostics.SourceTimeout
	}
	code := whatIs(err).Code
	if code == diagnostics.TimeDeadline { // only ctx stands for go test -timeout
		f.Code = diagnostics.TimeStart
	}
	if f.Code == diagnostics.TimeStart && r.Requirement.Timeout > 0 {
		f.Source = diagnostics.SourceTimeout
	}
	// The test's own time may be up, and not that of the start. If the test waited for
	// others, the diagnosis of that wait is the better one.
	if !waited {
		switch ctx.Err() {
		case context.DeadlineExceeded:
			f.Code = diagnostics.TimeDeadline
			if deadline, _ := ctx.Deadline(); deadline.Before(begin) { // nobody has waited for anything
				f.Elapsed, f.Limit = 0, 0
			}
		case context.Canceled:
			f.Code = diagnostics.TimeCanceled
		}
	}
	var instead []string
	if f.Fallback != "" {
		instead = append(instead, f.Fallback)
	}
	if len(tried) > 0 {
		instead = append(instead, fmt.Sprintf("tried %d times, %s apart", len(tried)+1, joinPauses(tried)))
		// The diagnosis itself is about the last try.
		for i, t := range tried {
			if !t.diagnosis.Same(whatIs(err)) {
				instead = append(instead, fmt.Sprintf("try %d: %s", i+1, t.Why))
			}
		}
	}
	why := Decision{Action: Fail, Row: d.Row, Nodes: d.Nodes, Reason: notStarted}
	if waited {
		why.Reason = "other tests were holding the cluster or the machine"
	}
	switch skip, because := skips(r.Requirement, r.Config); {
	case skip && isHang(err):
		instead = append(instead, "not skipped, because nothing shows that the machine was overloaded")
	case skip && isBroken(err):
		instead = append(instead, "not skipped, because the code under test is broken")
	case skip && code.Skippable() && !r.containerFailed(code):
		why.Action = Skip
		instead = append(instead, "skipped, because "+because)
		// To Go's test cache a skipped test has passed, and it cannot see what was missing.
		inputs.Touch(inputs.Unknown)
	case skip:
		instead = append(instead, "not skipped, because a mistake in the configuration would go unnoticed")
	}
	f.Fallback = strings.Join(instead, "; ")
	u := r.unavailable(why, f)
	if u.Decision.Reason == notStarted {
		u.Decision.Reason += ": " + u.Diagnosis.Line("")
	}
	return u
}

// containerFailed reports whether a test has containers, and code says that a node was started and
// has failed. An image brings all that it needs, so that no other machine would do better.
func (r *Request) containerFailed(code diagnostics.Code) bool {
	ran := code == diagnostics.TimeStart || strings.HasPrefix(string(code), "DIST-NODE-") || strings.HasPrefix(string(code), "DIST-PROGRAM-")
	return ran && slices.ContainsFunc(needs.Programs(r.Requirement), func(name string) bool {
		p := r.Config.Programs[name]
		return p != nil && p.Image != ""
	})
}

const notStarted = "the cluster did not start"

// unavailable makes the diagnosis of a failure to have a cluster.
func (r *Request) unavailable(d Decision, f diagnostics.Failure) *Unavailable {
	switch {
	case needs.RunsPrograms(r.Requirement):
		f.Op = fmt.Sprintf("get a cluster of %s for %s", programs(r.Requirement), r.Test)
	case d.Nodes > 0:
		f.Op = fmt.Sprintf("start %s for %s", plural.Of(d.Nodes, "node"), r.Test)
	default:
		f.Op = "get a cluster for " + r.Test
	}
	if f.Name == "" {
		f.Name = r.Test
	}
	f.OwnTestMain = r.OwnTestMain
	return &Unavailable{Decision: d, Diagnosis: r.noteWithheld(clustererr.Diagnose(f))}
}
