// Package mark has the one value on which dist's own reading of the time, real clock faults and the simulated kernel agree.
package mark

// Machine, as a third argument of the system call clock_gettime, asks for the machine's time even in a node. Linux ignores it.
const Machine = 0x64697374
