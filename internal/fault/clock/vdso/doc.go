// Package vdso works out how to patch a process's vDSO so that its clocks are shifted and scaled.
//
// Linux maps the vDSO into every process, and both Go and libc read the time by calling it
// (vdso(7)). The patch puts a stub at the end of that mapping, and a jump to the stub at the start
// of clock_gettime, gettimeofday and time. The stub calls the kernel's code and applies [Params] to
// the result. A write makes the page private to the process, so no other process is affected.
// Chaos Mesh's TimeChaos redirects the same functions.
//
// The stub is Go assembly, which is copied out of the running binary. Nothing here writes to a
// process: package clock does that.
package vdso
