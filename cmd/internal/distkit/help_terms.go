package distkit

import (
	"slices"

	"github.com/distkit/dist/internal/search/vary"
)

// terms explain the words that the output of a simulation uses. Someone who runs distkit simulate
// in a project without dist may not have the manual at hand.
var terms = []struct {
	name     string
	aliases  []string
	markdown string
}{
	{"simulation", nil, `A simulation runs a test deterministically. dist replaces the scheduler, the clocks, the network and the disks, so sleeps take no time and a failure repeats exactly. It works for pure Go on Linux. A run without the simulation is said to be on real Go.

To simulate the tests that a project already has, run go tool distkit simulate. It runs go test too. Each test then fails, passes, or is not simulated, in which case only real Go counts. To have go test simulate a test with nodes, add the word simulate to its directive.

Run go tool distkit help <topic> for simulate, trial, seed, yield, delay, known, leaks or fingerprint. The guide is docs/simulation.md.`},

	{"trial", []string{"trials"}, `A trial is one run of a simulated test, or of a search's function, with its own seed. A simulated test runs five trials by default. Each runs TestMain and that one test afresh. Under go tool distkit simulate, the tests of a package then share two more trials, as they share a process under go test.`},

	{"seed", []string{"seeds"}, `A seed is the number from which a trial draws all its random choices. In a simulation, those include the order of goroutines, the latency of messages, and the results of select and math/rand. The same seed repeats a simulated trial exactly, given the same code, Go release, build flags, inputs and architecture.

To run one seed, pass -seed=N to go tool distkit simulate, or set DIST_SEED=N for go test. To try new seeds for a minute, pass -for=1m, or set DIST_EXPLORE=1m. Confirm a fix with new seeds, because after an edit the old seed may give another run.`},

	{string(vary.Yield), []string{"yields", "yielded"}, `A yield is a point at which a simulated goroutine lets others overtake it. It either lets them go first, or pauses for up to 4 ms. Go's scheduler could switch goroutines there too, so a failure that needs a yield is also possible without the simulation. The flag -without=pause of go tool distkit simulate switches pauses off.

Goroutines yield at locks, channels, contexts, timers, map writes and system calls. In instrumented code, which by default is your module, they also yield at atomic operations. They never yield between two plain reads or writes of a variable, so add -race to find data races.

The table below a line that begins with "a goroutine yielded at" shows what other goroutines did meanwhile to its locks, channels and atomics. It leaves out unlocks, and reads and writes of variables. With -v, the line "events:" names a file with all operations.`},

	{"delay", []string{"delays"}, `A failure needs a delay if some goroutine has to be late for it, as on a busy machine. The test then probably sleeps, or sets a short timeout, instead of waiting for what it expects.

Under go tool distkit simulate, delays fill at most 40 ms of any 50 ms, so a wait of 50 ms is safe. -with=long-stall lifts that bound, and -without=pause switches delays off. To accept a failure for now, see go tool distkit help known.`},

	{string(vary.SplitWrite), nil, `A split write is a read that ends inside a write of at most 4 KiB from the same host. TCP allows that, but Linux does not do it on loopback, so go tool distkit simulate does it only with -strict. The fix is io.ReadFull.`},

	{"known", []string{"accept"}, `A known failure is one that you have accepted for now. go tool distkit simulate -known=FILE does not fail for the failures that FILE lists. With -accept, it appends those that would fail this run to the file. Commit the file, and say why in each entry's "reason".

An entry survives edits elsewhere, and hides no other failure of its test. The summary lists the entries that no longer occur, even with their own seed. They fail nothing; delete them once they are fixed. The format is in docs/reference/simulation.md#known-failures.

For a search, add a field "known" to the saved plan instead: see docs/reference/plans.md#known-failures.`},

	{"leaks", []string{"leak", "leaked", "deadlock", "deadlocked", "stuck"}, `When a simulated trial has passed, dist looks for goroutines that are stuck for good, and prints each with a replay command:

- A goroutine has leaked if it waits for a channel, WaitGroup or Cond that no other goroutine can reach any more.
- It is probably deadlocked if it has waited for a Mutex or RWMutex for a virtual minute.

Goroutines that a timer or I/O could wake are not reported. A cycle of locks fails its test. Any other finding fails no test, unless you pass -leaks to go tool distkit simulate, or set leaks = true in the section [simulation] of distributed.toml.`},

	{"fingerprint", []string{"fingerprints"}, `A fingerprint is a hash of what a simulated trial did: the starts and exits of its processes, their network traffic and their disk writes, each with its virtual time. dist compares fingerprints to check that a replay was exact. An edit of the code can change them.`},
}

// termHelp returns "" if there is no such term or variation.
func termHelp(name string) string {
	for _, t := range terms {
		if t.name == name || slices.Contains(t.aliases, name) {
			return plain(t.markdown + "\n")
		}
	}
	for _, row := range vary.Table {
		if string(row.Kind) == name {
			trials := "Some simulated trials"
			if row.IsRare() {
				trials = "Under go tool distkit simulate with -for or -with, some trials"
			}
			return "The variation " + name + "\n\n" + plain(row.Effect) + "\n" +
				wrap("", trials+" have this behavior, which Go or Linux allows. "+row.Source+`: "`+row.Quote+`"`)
		}
	}
	return ""
}

// termNames returns the topics of termHelp, without the aliases.
func termNames() (names []string) {
	for _, t := range terms {
		names = append(names, t.name)
	}
	for _, row := range vary.Table {
		names = append(names, string(row.Kind))
	}
	return names
}
