//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"strings"
	"unsafe"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/kernel"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file collects what the user's code has relied on: the things that the model fakes, and the seed.

// The things that the runtime's edits and this file name, and that have rules of their own.
const (
	allocations = "the count of allocations"
	benchmarks  = "the results of benchmarks"
	collection  = "garbage collection"
	computing   = "the time that computing takes"
	cpuTime     = "CPU time"
	finalizers  = "finalizers and cleanups"
	loops       = "the speed of loops that never block"
	weakness    = "the clearing of weak pointers"
)

// measured has the things that a test asks for in order to check them. A library only exports them, or has them as a safety net.
var measured = []string{"memory statistics", "the metrics of the runtime", "profiles", computing, cpuTime, finalizers, weakness}

// The first use of each thing. Those in faked make a pass worthless, and the others may only explain a failure.
var faked, used []denial

// recordUse records that a host has used a thing at a frame of the user's code. isDirect says that it has asked for just that.
func recordUse(thing, host string, at *stack.Frame, isDirect bool) {
	list := &used
	switch {
	case !isDirect && thing != loops, has(faked, thing):
		return
	case thing == allocations, thing == benchmarks, isTestFile(at) && isChecked(thing):
		list = &faked
	case thing == computing, has(used, thing): // the former depends on the real machine, and libraries measure it all the time
		return
	}
	d := newDenial(thing, host+" at "+at.Place())
	if slices.ContainsFunc(faked, func(other denial) bool { return other.asker == d.asker && other.test == d.test }) { // as AllocsPerRun reads the statistics
		return
	}
	used = slices.DeleteFunc(used, func(other denial) bool { return other.what == thing && other.test == d.test })
	*list = append(*list, d)
}

// isChecked reports whether a test that asks for a thing is likely to check it.
func isChecked(thing string) bool {
	if thing == collection { // it gives a library's finalizers their chance
		return slices.ContainsFunc(used, func(d denial) bool { return d.what == finalizers || d.what == weakness })
	}
	return slices.Contains(measured, thing)
}

// has reports whether a list has a thing for the test that is asking.
func has(list []denial, thing string) bool {
	test := askingTest()
	return slices.ContainsFunc(list, func(d denial) bool { return d.what == thing && d.test == test })
}

// noteCall precedes each system call.
func noteCall(trap uintptr, args *kernel.Args) {
	isCPUClock := args[0].Word == unix.CLOCK_PROCESS_CPUTIME_ID || args[0].Word == unix.CLOCK_THREAD_CPUTIME_ID
	if trap == unix.SYS_GETRUSAGE || trap == unix.SYS_TIMES || trap == unix.SYS_CLOCK_GETTIME && isCPUClock {
		noteUse(cpuTime)
	}
	if trap == unix.SYS_OPENAT && strings.HasSuffix(pathOf(args[1]), "/environ") {
		readsEnvironment = true
	}
	if isUnvaried() && !isSeedless(trap, args) {
		noteVaries()
	}
}

// isSeedless reports whether a system call does the same for each seed, provided that all earlier ones have. Then the process
// has only its log, and files that it cannot change. So no other call has to be known here, whatever the kernel varies in it.
func isSeedless(trap uintptr, args *kernel.Args) bool {
	const firstPollTrap = 500 // see package kernel
	switch trap {
	case unix.SYS_READ, unix.SYS_PREAD64, unix.SYS_LSEEK, unix.SYS_CLOSE, unix.SYS_FCNTL, unix.SYS_IOCTL,
		unix.SYS_FSTAT, unix.SYS_NEWFSTATAT, unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2, unix.SYS_READLINKAT, unix.SYS_GETCWD, unix.SYS_CHDIR,
		unix.SYS_GETPID, unix.SYS_GETUID, unix.SYS_GETEUID, unix.SYS_GETGID, unix.SYS_GETEGID, unix.SYS_UNAME:
		return true
	case unix.SYS_WRITE:
		return args[0].Word == 1 || args[0].Word == 2
	case unix.SYS_OPENAT:
		name := pathOf(args[1])
		hasTimeOrEntropy := strings.Contains(name, "random") || strings.HasPrefix(name, "/proc")
		return args[2].Word&(unix.O_ACCMODE|unix.O_CREAT|unix.O_TRUNC) == unix.O_RDONLY && !hasTimeOrEntropy
	}
	return trap >= firstPollTrap
}

// pathOf copies a string of C.
func pathOf(a kernel.Arg) string {
	first := a.Pointer
	if first == nil {
		first = *(*unsafe.Pointer)(unsafe.Pointer(&a.Word))
	}
	n := 0
	for first != nil && *(*byte)(unsafe.Add(first, n)) != 0 {
		n++
	}
	return string(unsafe.Slice((*byte)(first), n))
}
