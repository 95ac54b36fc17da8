// Package vary lists the choices that Go and Linux may make either way, and draws those that a simulated trial varies.
//
// A model that always makes the kindest choice passes programs that fail in production. One that makes a choice that no
// specification allows accuses correct programs. So each row of the table quotes the sentence that allows it.
package vary

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// A Kind names a choice. Saved plans have these names, so they can never change.
type Kind string

// The kinds.
const (
	Yield          Kind = "yield"
	EmptyPool      Kind = "empty-pool"
	ShortRead      Kind = "short-read"
	SmallBuffer    Kind = "small-buffer"
	DirectoryOrder Kind = "directory-order"
	CoarseTime     Kind = "coarse-file-time"
	Interrupt      Kind = "interrupt"
	SlowStart      Kind = "slow-start"
)

// The rare kinds; see Row.IsRare.
const (
	Stall      Kind = "stall"
	NewSecond  Kind = "new-second"
	NewDay     Kind = "new-day"
	ReusedPort Kind = "reused-port"
	LongStall  Kind = "long-stall"
	Freeze     Kind = "freeze"
	Oversleep  Kind = "oversleep"
)

// These are the parts of two kinds that only a slow machine, or another network, would have. They are not drawn, but can be
// switched off.
const (
	Pause      Kind = "pause"       // of Yield: the goroutine is delayed by some virtual time
	SplitWrite Kind = "split-write" // of ShortRead: it ends within a write of at most SmallWrite bytes, from the same host
)

// SmallWrite is the size of a write, in bytes, that is far below a segment of the loopback interface.
const SmallWrite = 4 << 10

// Switches returns all that can be switched off.
func Switches() []Kind {
	var kinds []Kind
	for _, row := range Table {
		kinds = append(kinds, row.Kind)
	}
	return append(kinds, Pause, SplitWrite)
}

// Join returns some kinds as a flag has them: "yield,short-read".
func Join(kinds []Kind) string {
	var names []string
	for _, kind := range kinds {
		names = append(names, string(kind))
	}
	return strings.Join(names, ",")
}

// A Row describes a Kind.
type Row struct {
	Kind   Kind
	Need   string // completes "the failure needs"
	Effect string // for the manual

	Source, Quote string // what allows it

	odds     []int  // a trial that is not calm draws one of these; see Odds
	rareOdds int    // instead, for a rare kind
	caseOf   []Kind // switching one of these off does that for this kind too
}

// Table has all kinds. The table in docs/reference/simulation.md is generated from it. Add rows at the end, so that seeds keep
// their other draws.
var Table = []Row{
	{
		// Frequent yields find the races within a few lines. But they delay all goroutines alike, so only rare ones let one of them
		// fall far behind.
		Kind: Yield, Need: "a goroutine that yields", odds: []int{0, 24, 2, 2, 4, 32},
		Effect: "A goroutine [lets others overtake it](#yields).",
		Source: "The Go Memory Model",
		Quote:  "outcomes explained by some sequentially consistent interleaving of the goroutine executions",
	},
	{
		Kind: EmptyPool, Need: "a sync.Pool that drops an item", odds: []int{0, 0, 2, 8},
		Effect: "A `sync.Pool` drops what it is given.",
		Source: "package sync",
		Quote:  "Any item stored in the Pool may be removed automatically at any time without notification.",
	},
	{
		Kind: ShortRead, Need: "a short read", odds: []int{0, 0, 2, 8},
		Effect: "A TCP read may return after any number of bytes.",
		Source: "recv(2)",
		Quote:  "The receive calls normally return any data available, up to the requested amount, rather than waiting for receipt of the full amount requested.",
	},
	{
		Kind: SmallBuffer, Need: "a write that fills the buffer of a socket", odds: []int{0, 1},
		Effect: "Socket buffers have Linux's initial sizes, instead of 1 or 2 MiB: 144 KiB for TCP, and 208 KiB for UDP. A Unix socket queues about 10 datagrams, instead of 512. Beyond that a write blocks, or a UDP datagram is lost. TCP's buffer grows during a transfer.",
		Source: "tcp(7)",
		Quote:  "TCP dynamically adjusts the size of the send buffer … depending on memory available.",
	},
	{
		Kind: DirectoryOrder, Need: "a directory that is not sorted", odds: []int{0, 1},
		Effect: "A directory is read in the order of a hash.",
		Source: "readdir(3)",
		Quote:  "it is unlikely that the names will be sorted in any fashion",
	},
	{
		Kind: CoarseTime, Need: "a coarse modification time of a file", odds: []int{0, 1},
		Effect: "The modification times of files are multiples of 4 ms.",
		Source: "Linux, Multigrain Timestamps",
		Quote:  "any change that happens within that jiffy will end up with the same timestamp",
	},
	{
		Kind: Interrupt, Need: "a system call that fails with EINTR", odds: []int{0, 2},
		Effect: "`epoll_wait`, `poll`, `select` and `nanosleep` end early, as when the runtime sends itself a signal.",
		Source: "signal(7)",
		Quote:  "they always fail with the error EINTR when interrupted by a signal handler",
	},
	{
		Kind: SlowStart, Need: "a process that is slow to start", odds: []int{0, 0, 2},
		Effect: "A process starts up to 50 ms late.",
		Source: "sched(7)",
		Quote:  "The thread to run is chosen … based on a dynamic priority",
	},
	{
		Kind: Stall, Need: "a goroutine that stalls", rareOdds: 1, caseOf: []Kind{Yield, Pause},
		Effect: "Goroutines pause for 8 ms or more, and 32 ms in all.",
		Source: "sched(7)",
		Quote:  "All scheduling is preemptive",
	},
	{
		Kind: NewSecond, Need: "a second that ends between two readings of the clock", rareOdds: 1,
		Effect: "A second ends just after the program has read the clock.",
		Source: "package time",
		Quote:  "Now returns the current local time.",
	},
	{
		Kind: NewDay, Need: "a day that ends between two readings of the clock", rareOdds: 1, caseOf: []Kind{NewSecond},
		Effect: "A day ends, in UTC, just after the program has read the clock. The trial starts up to a minute before the day of `-date`.",
		Source: "package time",
		Quote:  "Now returns the current local time.",
	},
	{
		Kind: ReusedPort, Need: "a port that is handed out again", rareOdds: 2,
		Effect: "A socket that asks for any port gets the one that was closed last, if that has had no connection.",
		Source: "ip(7)",
		Quote:  "An ephemeral port is allocated to a socket … [if] the port number in a socket address is specified as 0 when calling bind(2)",
	},
	{
		Kind: LongStall, Need: "a goroutine that stalls", rareOdds: 1, caseOf: []Kind{Yield, Pause, Stall},
		Effect: "Goroutines pause for 8 ms or more, and 512 ms in all.",
		Source: "sched(7)",
		Quote:  "All scheduling is preemptive",
	},
	{
		Kind: Freeze, Need: "a process that stalls", rareOdds: 1, caseOf: []Kind{Yield, Pause, Stall},
		Effect: "All goroutines pause together, for 38 ms.",
		Source: "sched(7)",
		Quote:  "All scheduling is preemptive",
	},
	{
		Kind: Oversleep, Need: "a sleep that ends late", rareOdds: 1, caseOf: []Kind{Yield, Pause},
		Effect: "Each `time.Sleep` takes 50 µs longer.",
		Source: "package time",
		Quote:  "for at least the duration d",
	},
}

// Odds say what a trial varies, and how much: n stands for one occasion in n. A trial without any is calm.
type Odds map[Kind]int

// calmOdds is how many trials there are for each calm one.
const calmOdds = 4

// salt makes the first trial of a plain go test calm, and lets the other four vary every kind.
const salt = 16

// Draw returns the odds that a seed selects; nil for a calm trial.
func Draw(seed uint64) Odds {
	r := rand.New(rand.NewPCG(seed, salt))
	if r.IntN(calmOdds) == 0 {
		return nil
	}
	var odds Odds
	for _, row := range Table {
		if !row.IsRare() {
			odds = odds.With(row.Kind, row.odds[r.IntN(len(row.odds))])
		}
	}
	return odds
}

// With returns a copy in which a kind has the odds n. With 0 it does not vary. Calm odds are nil.
func (o Odds) With(kind Kind, n int) Odds {
	changed := Odds{}
	maps.Copy(changed, o)
	changed[kind] = n
	if n == 0 {
		delete(changed, kind)
	}
	if len(changed) == 0 {
		return nil
	}
	return changed
}

// Rows returns the rows of the kinds that vary.
func (o Odds) Rows() []Row {
	return slices.DeleteFunc(slices.Clone(Table), func(row Row) bool { return o[row.Kind] == 0 })
}

// maxOdds keeps sums of odds from overflowing.
const maxOdds = 1_000_000

// Validate returns an error, with a remedy, for an unknown kind or for odds that are out of range.
func (o Odds) Validate() error {
	var kinds []Kind
	for _, row := range Table {
		kinds = append(kinds, row.Kind)
	}
	for _, kind := range slices.Sorted(maps.Keys(o)) {
		if !slices.Contains(kinds, kind) {
			return fmt.Errorf("unknown variation %q: use one of %v, or upgrade github.com/distkit/dist", kind, kinds)
		}
		if o[kind] < 1 || o[kind] > maxOdds {
			return fmt.Errorf("the odds of %q are out of range: write a number from 1 to %d, or remove it", kind, maxOdds)
		}
	}
	return nil
}

// A Yielded is a line at which a goroutine has yielded.
type Yielded struct {
	Site  string // the function and the operation, which survive edits: "main.(*Store).Put: after Unlock"
	Place string // "store.go:42"

	Stall time.Duration `json:",omitzero"` // its length, if this is a stall
}
