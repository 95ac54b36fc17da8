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

To simulate tests that do not use dist, run go tool distkit simulate. To simulate a test with nodes, add the word simulate to its directive.

Run go tool distkit help <topic> for simulate, trial, seed, yield, leaks or fingerprint. The guide is docs/simulation.md.`},

	{"trial", []string{"trials"}, `A trial is one run of a simulated test, or of a search's function, with its own seed. A simulated test runs five trials by default. Each is a new process, which runs TestMain and that one test.`},

	{"seed", []string{"seeds"}, `A seed is the number from which a trial draws all its random choices. In a simulation, those include the order of goroutines, the latency of messages, and the results of select and math/rand. The same seed repeats a simulated trial exactly, given the same code, Go release, build flags, inputs and architecture.

To run one seed, pass -seed=N to go tool distkit simulate, or set DIST_SEED=N for go test. To try new seeds for a minute, pass -for=1m, or set DIST_EXPLORE=1m. Confirm a fix with new seeds, because after an edit the old seed may give another run.`},

	{string(vary.Yield), []string{"yields", "yielded"}, `A yield is a point at which a simulated goroutine lets others overtake it. It either lets them go first, or pauses for up to 4 ms. Go's scheduler could switch goroutines there too, so a failure that needs a yield is also possible without the simulation.

Goroutines yield at locks, channels, contexts, timers, map writes and system calls. In instrumented code, which by default is your module, they also yield at atomic operations. They never yield between two plain reads or writes of a variable, so use go test -race to find data races.

To understand a line that begins with "a goroutine yielded at", ask what the goroutine had already read, and what others could change before it resumed.`},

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
			return "The variation " + name + "\n\n" + plain(row.Effect) + "\n" +
				wrap("", "Some simulated trials have this behavior, which Go or Linux allows. "+row.Source+`: "`+row.Quote+`"`)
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
