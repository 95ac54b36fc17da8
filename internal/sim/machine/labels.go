//go:build linux && (amd64 || arm64)

package machine

import (
	"strings"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/distkit/dist/internal/sim/job"
)

// This file follows each operation of a client through the nodes, so that the report can draw its messages. A goroutine has a label:
// the number of the operation that it works for, or 0. Go statements, the values of channels and the bytes of sockets pass labels on.
// Wake-ups do not: whoever frees a lock or a pooled connection wakes a goroutine of another operation.
//
// A wrong label is worse than none, since the report still shows messages without a label, as being nearby.

// labels has the layout of the runtime's simLabels.
type labels struct{ own, received uint32 }

//go:linkname startLabels runtime.simStartLabels
func startLabels()

//go:linkname labelsOfCaller runtime.simLabelsOfCaller
func labelsOfCaller() *labels

// operations has the operation of each label, from 1 on.
var operations []job.Operation

func followOperations() {
	startLabels()
	Kernel.Queue.Labeler = socketLabeler{}
}

// BeginOperation labels the calling goroutine until it calls end. It does nothing unless the job has Follow.
func BeginOperation(client int, call time.Time) (end func()) {
	defer enter()()
	if !Job.Follow {
		return func() {}
	}
	operations = append(operations, job.Operation{Client: client, Call: call.Sub(Job.Epoch)})
	label := uint32(len(operations))
	labelsOfCaller().own = label
	return func() {
		defer enter()()
		operations[label-1].HasEnded = true
		labelsOfCaller().own = 0
	}
}

// noteValue follows the receipt of a value with another label. The arguments are those and the results of attribute.
func noteValue(callers []uintptr, isUser bool, between traits) {
	switch l := labelsOfCaller(); {
	case isUser && between&indirect == 0:
		l.dropIfEnded()
	case !isUser && between&own == 0 && isOutermost(callers):
		// A worker of the standard library takes its next job, as the writer of an HTTP connection does. Deeper in a goroutine,
		// a value is only something that the job needs, such as a connection that another operation has finished with.
		l.own = l.received
	}
}

// isOutermost reports whether the function with which the goroutine has begun has itself called the runtime.
func isOutermost(callers []uintptr) bool {
	depth := 0
	for _, pc := range callers {
		for _, f := range framesAt(pc) {
			if !strings.HasPrefix(f.Function, "runtime.") {
				depth++
			}
		}
		if depth > 1 {
			return false
		}
	}
	return true
}

// dropIfEnded is for a goroutine that gets input from elsewhere. If it has outlived its operation, it is a loop that the operation
// has only happened to start.
func (l *labels) dropIfEnded() {
	if l.own != 0 && operations[l.own-1].HasEnded {
		l.own = 0
	}
}

// socketLabeler implements sched.Labeler.
type socketLabeler struct{}

func (socketLabeler) Label() uint32 { return labelsOfCaller().own }

func (socketLabeler) NoteRead(label uint32, isReply bool) {
	switch l := labelsOfCaller(); {
	case !isReply:
		l.own = label
	case label != l.own:
		l.dropIfEnded()
	}
}
