package check

import (
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/check/oplog"
)

// A Method sums up the calls of one method of an adapter.
type Method struct {
	Name string
	// Secondary says that clients can complete a write and a read without the method, so liveness does not vouch for it.
	Secondary bool

	Successes, Errors int
	LastError         string
}

// methodOf names the method behind a step. Watches are left out, because one that fails may have delivered events.
var methodOf = map[oplog.Func]Method{
	oplog.Read: {Name: "Get"}, oplog.Write: {Name: "Put"}, oplog.Add: {Name: "Add"}, oplog.ReadList: {Name: "Elements"},
	oplog.Enqueue: {Name: "Enqueue"}, oplog.Dequeue: {Name: "Dequeue"}, oplog.Receive: {Name: "Receive"},
	oplog.Publish: {Name: "Publish"}, oplog.Acquire: {Name: "Acquire"}, oplog.AcquireMiss: {Name: "Acquire"},

	oplog.CAS:       {Name: "CompareAndSwap", Secondary: true},
	oplog.CASMiss:   {Name: "CompareAndSwap", Secondary: true},
	oplog.Ack:       {Name: "ack", Secondary: true},
	oplog.Delete:    {Name: "Delete", Secondary: true},
	oplog.Trim:      {Name: "Trim", Secondary: true},
	oplog.Renew:     {Name: "Renew", Secondary: true},
	oplog.RenewMiss: {Name: "Renew", Secondary: true},
	oplog.Release:   {Name: "Release", Secondary: true},
}

// onlyMethod has the workloads whose adapters have one method for all steps.
var onlyMethod = map[string]string{"append": "Transact", "custom": "Do"}

// Methods returns the methods that some operations of a workload have called, in the order of their first calls.
func Methods(workload string, ops []oplog.Op) (methods []Method) {
	only := onlyMethod[workload]
	for i := range ops {
		op := &ops[i]
		if len(op.Steps) == 0 || op.Line > 0 { // Jepsen records a failed comparison as an error
			continue
		}
		called := methodOf[op.Steps[0].Func]
		if only != "" {
			called = Method{Name: only}
		}
		if called.Name == "" {
			continue
		}
		at := slices.IndexFunc(methods, func(m Method) bool { return m.Name == called.Name })
		if at < 0 {
			at, methods = len(methods), append(methods, called)
		}
		if m := &methods[at]; op.Outcome == oplog.OK {
			m.Successes++
		} else {
			m.Errors, m.LastError = m.Errors+1, op.Error
		}
	}
	return methods
}

// BrokenMethod returns the reason for an unknown verdict if a secondary method has never succeeded, or else "". Clients
// interleave their calls, so faults cannot explain 20 errors of one method alongside 20 acknowledged writes. That is
// certain enough to end a search at once.
func BrokenMethod(l *oplog.Log) (reason string) {
	writes := 0
	for i := range l.Ops {
		if op := &l.Ops[i]; op.Outcome == oplog.OK && slices.ContainsFunc(op.Steps, oplog.Step.Writes) {
			writes++
		}
	}
	for _, m := range Methods(l.Workload, l.Ops) {
		if m.Secondary && m.Successes == 0 && min(m.Errors, writes) >= 20 {
			return fmt.Sprintf("all %d calls of %s returned an error: fix that method, or remove it if it is optional: %s", m.Errors, m.Name, m.LastError)
		}
	}
	return ""
}
