package manager

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An attempt is one try at a lease of size nodes. It returns how many failed.
type attempt func(ctx context.Context, r Request, d Decision, size int) (l *Lease, failed int, err error)

// watchAttempt follows the machine's load during one attempt. The function that it returns takes the attempt's error, and turns
// it into a hang if a node has timed out although the machine has not starved it.
func watchAttempt(r Request) (end func(error) error) {
	begin := time.Now()
	watch := load.Follow(r.StartTimeout(), func() ([]int, bool) { return nil, !isAway(r.Config) }) // it finds local nodes by itself
	return func(err error) error {
		defer watch.Stop()
		if err != nil && slices.Contains(timeouts, whatIs(err).Code) && watch.Judge(min(time.Since(begin), r.StartTimeout())) != load.Starved {
			return hang{err}
		}
		return err
	}
}

// timeouts are the codes of a node that runs, but does not answer.
var timeouts = []diagnostics.Code{diagnostics.NodeHandshakeTimeout, diagnostics.NodeHung, diagnostics.ProgramNotReady, diagnostics.ProgramUnhealthy}

// A hang is a timeout of a start with no evidence against the machine. It may be a deadlock that only some starts have, so no
// fallback may hide it.
type hang struct{ error }

func (h hang) Unwrap() error { return h.error }

func isHang(err error) bool { return errors.As(err, new(hang)) }

// A Try is a start that failed and was tried again.
type Try struct {
	Why   string        // the cause and its code, in a line
	Pause time.Duration // until the next

	diagnosis *diagnostics.Diagnosis
}

func (t Try) String() string { return fmt.Sprintf("%s, retried after %v", t.Why, t.Pause) }

// build makes attempts until there is a lease. It tries again if the cause can pass, and
// takes fewer nodes if the test allows that.
func build(ctx context.Context, r Request, d Decision, try attempt) (l *Lease, tried []Try, err error) {
	pause := backoff.NewExponentialBackOff()
	pause.InitialInterval = r.Config.Fallback.Backoff
	pause.Multiplier = 2
	pause.MaxInterval = max(10*time.Second, r.Config.Fallback.Backoff)
	size, decision := d.Nodes, d
	for {
		var failed int
		end := watchAttempt(r)
		l, failed, err = try(ctx, r, decision, size)
		if err = end(err); err == nil {
			return l, tried, nil
		}
		why := whatIs(err)
		if ctx.Err() != nil || len(tried) >= r.Config.Fallback.Retries || !why.Retry || isHang(err) {
			// The nodes that did start may be enough, if the test says so.
			least := r.Requirement.Min
			if r.Requirement.Groups != nil {
				_, least, _ = r.Config.Size(r.Requirement)
			}
			if have := size - failed; least > 0 && have >= least && have < size && r.Config.Fallback.Reduce && ctx.Err() == nil && !isBroken(err) {
				decision.Reason = fmt.Sprintf("%d of %d nodes: %s; the test accepts %d", have, d.Nodes, why.Line(""), least)
				size = have
				continue
			}
			return nil, tried, err
		}
		// The diagnosis says how long to wait at least.
		wait := max(pause.NextBackOff(), why.RetryAfter)
		select {
		case <-time.After(wait):
			tried = append(tried, Try{why.Line(""), wait.Round(time.Millisecond), why})
			r.recordRetry(tried[len(tried)-1])
		case <-ctx.Done():
			return nil, tried, err
		}
	}
}

// whatIs is the diagnosis of a failed start, without evidence from the machine.
func whatIs(err error) *diagnostics.Diagnosis {
	if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok {
		return d
	}
	return diagnostics.Diagnose(clustererr.Of(err, diagnostics.Failure{}))
}

// isBroken reports whether a start has failed because the system under test exits, crashes, hangs or does not compile.
// It measures the machine, which may be the cause of a crash.
func isBroken(err error) bool {
	return isHang(err) || blame.IsBroken(whatIs(err)) && blame.IsBroken(clustererr.Diagnose(clustererr.Of(err, diagnostics.Failure{})))
}

func joinPauses(tried []Try) string {
	var s []string
	for _, t := range tried {
		s = append(s, t.Pause.String())
	}
	return strings.Join(s, ", ")
}
