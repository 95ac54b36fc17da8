// Torture runs distributed tests (package mix, and ownmain with a TestMain of its
// own) while one thing goes wrong, and looks at what comes of it.
//
//	go run ./e2e/torture -for 1h
//
// # Rounds
//
// Each round runs tests by the test binary, by go test or by dist test, up to
// sixteen at once. Meanwhile processes are killed or stopped (-only kill), disks
// fill up (disk, needs mount namespaces), descriptors run out (descriptors),
// processes run out (processes, needs root), other programs take the processor
// (hog), sixteen test binaries start at once (crowd), or nothing happens (none).
//
// After a round,
//
//   - every test that passed had its cluster, and no result was wrong;
//   - every test that failed says why, by the diagnosis of what was done to it, and
//     no test was skipped for another reason;
//   - no process is left (all of a round inherit a mark in their environment), no
//     file of a run or an owner, and what is kept of failures is bounded;
//   - the next run has its clusters at once on a machine with room for one: no lock
//     and no grant is stuck.
//
// If a test binary was killed before it had a cluster, or together with its reaper,
// the next run removes its files. After dist test was killed, dist clean does.
//
// A round is planned whole by its number and the seed (schedule.go) before anything
// runs; it is run (round.go, kill.go), and judged by what its tests printed
// (verdict.go) and by what is left (left.go). A round that finds something prints
// how to run it again (-seed N -round N -rounds 1) and keeps its files. Processes
// that run at the same time do not repeat exactly: a moment that is missed may take
// several tries. -race builds everything with the race detector. Only processes with
// the round's mark are killed, each held by a pidfd while it is looked at.
//
// go test ./e2e/torture runs four rounds that are the same every time. Like the next, it is
// an extended test: set DISTKIT_TEST_EXTENDED=1.
//
// # Leaks, flakes, fuzzing
//
// go test ./e2e/torture/leaks compares goroutines, descriptors, children, files and
// memory of the test process before and after hundreds of leases; -args -leases
// 10000 has more.
//
// e2e/torture/flakes.sh [N] [package ...] makes N passes over tests under -race, with
// GOMAXPROCS 1, 2 and 8, three for each processor beside each other. As root it also
// holds up their processes at random, in a cgroup that is frozen. That a node is
// killed before it has said anything is found that way, and hardly ever by load.
//
// e2e/torture/fuzz.sh 10m gives ten minutes to each fuzz target. There is one for
// everything that reads what others have written, from directives to the frames of
// a hostile node.
package main
