// Package fault represents faults as values that can be counted, undone individually, saved and
// applied again.
//
//   - An [Op] is one fault, or one repair, as plain data (op.go).
//   - [Kinds] is the table of all kinds of op (kinds.go). The analyzer, doctor, the
//     report and the manual read it. Schedules and searches follow each kind's [LifeCycle] (lifecycle.go).
//   - A [Ledger] holds the active ops. The state of a link or a disk follows from it
//     (ledger.go).
//   - [Injector.Apply] checks, executes, records and logs an op (injector.go).
//
// This package touches no process, socket or file: internal/cluster/inject has the executors.
// Passing operations as data between the stages that choose, apply and judge them is how
// CockroachDB's kvnemesis works.
//
// The packages below this one implement particular faults:
//
//	clock     gives the processes of a node their own clock
//	preempt   parks goroutines of an instrumented Go program
//	damage    flips bits in files, and truncates them
//	point     names crash points and message points, and counts how often a search has tried each
package fault
