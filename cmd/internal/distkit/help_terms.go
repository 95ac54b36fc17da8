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

To simulate the tests that a project already has, run go tool distkit simulate. Each test then fails, passes, gets a warning, or is not simulated and runs on real Go. To have go test simulate a test with nodes, add the word simulate to its directive.

Run go tool distkit help <topic> for simulate, trial, seed, yield, warning, known, leaks or fingerprint. The guide is docs/simulation.md.`},

	{"trial", []string{"trials"}, `A trial is one run of a simulated test, or of a search's function, with its own seed. A simulated test runs five trials by default. Each is a new process, which runs TestMain and that one test. Under go tool distkit simulate, the tests of a package then share two more trials, as they share a process under go test.`},

	{"seed", []string{"seeds"}, `A seed is the number from which a trial draws all its random choices. In a simulation, those include the order of goroutines, the latency of messages, and the results of select and math/rand. The same seed repeats a simulated trial exactly, given the same code, Go release, build flags, inputs and architecture.

To run one seed, pass -seed=N to go tool distkit simulate, or set DIST_SEED=N for go test. To try new seeds for a minute, pass -for=1m, or set DIST_EXPLORE=1m. Confirm a fix with new seeds, because after an edit the old seed may give another run.`},

	{string(vary.Yield), []string{"yields", "yielded"}, `A yield is a point at which a simulated goroutine lets others overtake it. It either lets them go first, or pauses for up to 4 ms. Go's scheduler could switch goroutines there too, so a failure that needs a yield is also possible without the simulation. If a sleep or a timeout in test code has to span the pause, go tool distkit simulate only gives a warning. Its flag -without=pause switches pauses off.

Goroutines yield at locks, channels, contexts, timers, map writes and system calls. In instrumented code, which by default is your module, they also yield at atomic operations. They never yield between two plain reads or writes of a variable, so add -race to find data races.

The table below a line that begins with "a goroutine yielded at" shows what other goroutines did meanwhile to its locks, channels and atomics. It leaves out unlocks and plain variables. With -v, the line "events:" names a file with all operations.`},

	{"warning", []string{"warnings", string(vary.SplitWrite)}, `A warning is a failure that does not fail go tool distkit simulate, unless you pass -strict or replay it with -seed. There are four kinds:

- The failure needs a slow machine: a sleep, a timeout or a measurement of time in the tests or their mocks has to span the pause of a goroutine. Wait for what the test expects, instead of sleeping. To switch pauses off, pass -without=pause.
- The failure needs a read that ends inside a write of at most 4 KiB from the same host. TCP allows that, but Linux does not do it on loopback. Use io.ReadFull, or pass -without=split-write.
- A check fails with every seed, but passes on real Go.
- The test takes more virtual time than -timeout, so it would time out under go test.

A panic or a deadlock is never a warning, and tests with nodes get no warnings. To accept a failure or a warning for now, see go tool distkit help known.`},

	{"known", []string{"accept"}, `A known failure is one that you have accepted for now. go tool distkit simulate -known=FILE does not fail for the failures and warnings that FILE lists. With -accept, it appends those that would fail this run to the file. Commit the file, and say why in each entry's "reason".

An entry survives edits elsewhere, and hides no other failure of its test. The summary lists the entries that no longer occur, even with their own seed. They fail nothing; delete them once they are fixed. The format is in docs/reference/simulation.md#known-failures.

For a search, add a field "known" to the saved plan instead: see docs/reference/plans.md#known-failures.`},

	{"leaks", []string{"leak", "leaked", "deadlock", "deadlocked", "stuck"}, `When a simulated trial has passed, dist looks for goroutines that are stuck for good, and prints each with a replay command:

- A goroutine has leaked if it waits for a channel, WaitGroup or Cond that no other goroutine can reach any more.
- It is probably deadlocked if it has waited for a Mutex or RWMutex for a virtual minute.

Goroutines that a timer or I/O could wake are not reported. A finding fails no test, unless you pass -leaks to go tool distkit simulate, or set leaks = true in the section [simulation] of distributed.toml.`},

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
