// Bench measures what this module costs, side by side with the least that the
// same machine could do.
//
//	go run ./bench [-run regexp] [-rounds n] [-count n] [-package dir] [-program name@dir] [-race]
//	go run ./bench -run 'distgen|vet' -rounds 9
//
// # Values and floors
//
// Each line has a value (ours) and a floor. Both are measured in the same run, in
// turns, in processes of the same test binary, and the ratio is value by floor.
// Absolute times say more about the machine than about the code: some virtual
// machines take five times as long to start a process on one day as on another.
// All three are medians over the rounds. Times are per operation, so a smaller ratio
// is always better. Above each line stands what it measures, and against what.
//
// The format is that of go test -bench. Lines of two versions are compared by
//
//	go run ./bench -count 6 >new
//	benchstat -filter .unit:ratio old new
//
// which says whether they differ by more than they vary.
//
// The test binary is that of the raft example, unless -package names another
// directory with a bootstrap. An overlay compiles package inside into the test
// binary, so nothing in the package changes, and nodes are as heavy as a user's.
// Starts go through dist.Main and dist.Require, since that is what a user waits for.
//
// What distgen and distvet cost is measured in a copy of go-ethereum, if the go
// command can get it. These lines count the processor time of a process and of all
// that it starts. The first of them takes minutes: it fills a build cache of its own.
//
// # Where the time goes
//
// A start consists of forks, of the Go runtime and of package initialisation, which
// the floor pays too. Reading the configuration and making the run's directory take
// about 1 ms before the first fork, and so does the first call to each node after the
// last node is up. The rest is processor time: with as many nodes as processors or more,
// all that the test process does meanwhile delays them.
//
// A lease is a decision. Nodes that are ready hear who they are with the first call,
// since to wake a process is what takes longest. A node's directory is
// created when somebody asks for it, because that alone can take milliseconds on a
// busy disk.
//
// A call carries a name, a deadline and a context that can be cancelled, beyond what
// the floor does. Small frames of several callers go out in one write.
//
// distgen sets GOGC to 400 where nobody else has set it, since it ends before there
// is much to collect.
package main
