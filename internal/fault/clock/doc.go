// Package clock gives the processes of one node their own clock. It needs no privileges, and no
// cooperation from the processes.
//
//   - A timeline says what time it is on the node (timeline.go). It is pure.
//   - Package vdso turns that into a patch for one process.
//   - A tracer writes the patch (tracer_linux.go, attach_linux.go, inflight_linux.go,
//     process_linux.go). It stays
//     attached with ptrace(2) until the node exits, because an exec drops the patch. It sees
//     signals, forks and execs.
//   - It also sees the system calls that read a clock or take a deadline (calls_linux.go,
//     intercept_linux.go), and translates their times (translate_linux.go).
//   - A gate holds a new process until the tracer has it (gate_linux.go).
//   - A waker makes Go's timers keep up with a fast clock (waker_linux.go).
//
// Two rules keep monotonic time from going back. The timeline changes only while no thread of the
// node is in user mode, and no thread resumes before its process has the current timeline.
package clock
