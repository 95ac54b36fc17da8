package fault

import (
	"context"
	"errors"
	"time"

	"github.com/distkit/dist/internal/sys/infra"
)

// This file has the queries that package explore makes before it chooses an op.

// CheckArgs returns an error if the op's arguments are invalid on any cluster. The op's kind must be known.
func (op Op) CheckArgs() error {
	if check := Lookup(op.Kind).check; check != nil {
		return check(op.Args)
	}
	return nil
}

// ErrUnprepared marks the error of an op that would work if distgen had prepared the cluster for it.
var ErrUnprepared = errors.New("the cluster was not prepared for the fault")

// Unprepared marks an error as ErrUnprepared, and keeps its text.
func Unprepared(err error) error { return marked{err, ErrUnprepared} }

// ErrUnavailable marks the error of an op that this machine cannot inject, for lack of FUSE or ptrace, for example.
var ErrUnavailable = errors.New("the machine cannot inject the fault")

// Unavailable marks an error as ErrUnavailable, and keeps its text. It returns nil, errors that are
// ErrUnprepared, and an infrastructure error as they are.
func Unavailable(err error) error {
	if err == nil || errors.Is(err, ErrUnprepared) || infra.IsMarked(err) {
		return err
	}
	return marked{err, ErrUnavailable}
}

// An Inventory lists the files and failpoints of a node, from which ops can select. It omits whatever cannot be determined right
// now.
type Inventory struct {
	Files      map[string]int64 // sizes in bytes, by path; some files that no longer exist are included, with size 0
	Modified   time.Time        // the last change of its directory, or of anything in it
	Failpoints []string
}

// Inventory returns the inventory of a node.
func (in *Injector) Inventory(ctx context.Context, node string) Inventory {
	return in.cluster.Inventory(ctx, in.topology().index[node])
}

// Points returns the crash points that a node has passed since the last call. Package point has their names.
func (in *Injector) Points(node string) []string { return in.cluster.Points(in.topology().index[node]) }
