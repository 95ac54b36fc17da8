// Package clustererr builds the core's errors, which carry the facts needed for a diagnosis.
package clustererr

import (
	"context"
	"errors"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Diagnosable reports whether err has a diagnosis, or the facts for one.
func Diagnosable(err error) bool {
	return errors.As(err, new(*engine.Error)) || errors.As(err, new(*diagnostics.Diagnosis))
}

// Wrap returns err if it is diagnosable, and otherwise an *engine.Error of f with err as its cause.
func Wrap(err error, f diagnostics.Failure) error {
	if Diagnosable(err) {
		return err
	}
	f.Err = err
	return &engine.Error{Failure: f}
}

// Of returns the Failure in err. If there is none, it returns otherwise, with err as its cause.
func Of(err error, otherwise diagnostics.Failure) diagnostics.Failure {
	if e, ok := errors.AsType[*engine.Error](err); ok {
		return e.Failure
	}
	otherwise.Err = err
	return otherwise
}

// Prepare is Wrap for an operation that precedes the start of a node. path may be empty. It measures
// the machine at once, because the files that have filled the disk are about to be removed.
func Prepare(op, path string, err error) error {
	if Diagnosable(err) {
		return err
	}
	e := &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Op: op, Path: path, Err: err}}
	diagnostics.Gather(context.Background(), &e.Failure)
	return e
}

// Gone returns the error of an operation on a cluster that has been stopped, or whose owner has exited.
func Gone(op, cluster string, err error) *engine.Error {
	return &engine.Error{Failure: diagnostics.Failure{
		Phase: diagnostics.PhasePrepare, Code: diagnostics.ClusterGone, Op: op, Name: cluster, Err: err,
	}}
}

// Unfit returns the error for a cluster that was requested by its ID, and does not match the request.
func Unfit(cluster, reason string) error {
	return &engine.Error{Failure: diagnostics.Failure{
		Phase: diagnostics.PhaseLimits, Code: diagnostics.ClusterUnfit, Op: "lease cluster " + cluster, Name: cluster, Err: errors.New(reason),
	}}
}

// Diagnose measures the machine and diagnoses f.
func Diagnose(f diagnostics.Failure) *diagnostics.Diagnosis {
	diagnostics.Gather(context.Background(), &f)
	return diagnostics.Diagnose(f)
}
