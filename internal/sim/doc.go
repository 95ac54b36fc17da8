// Package sim runs trials in a deterministic simulation: those of explore.Run, and those of test functions, with nodes or without.
// For the former, a [Simulator] is one more trial.Runner: the harness, the executor, the supervisors and the judge are those of real trials.
//
//	search ── job.Job ──► the test binary, built again with an edited runtime, one OS process for each trial
//	                        machine   boots it, and passes system calls to the kernel
//	                        kernel    processes, files, sockets and time
//	                        guest     the engine, the network and the disks of the core, and the trial
//	                        the test, and each node, as a simulated process
//
// Package toolchain has the edits, and package support says what can be simulated. Simulating whole unchanged programs behind
// their system calls is the idea of gosim (github.com/jellevandenhooff/gosim), which translates their source instead.
// docs/contributing/simulator.md explains the design.
package sim
