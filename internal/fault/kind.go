package fault

import (
	"slices"
	"strings"
)

// A Kind is a row of the table [Kinds].
type Kind struct {
	Name      string
	Doc       string   // its effect, in Markdown, for docs/reference/fault-kinds.md and distkit help
	Methods   []string // the methods of package dist that create such an op: "Link.Cut"
	Nemesis   []string // the functions of package nemesis that create such an op
	Layer     Layer
	Needs     Need
	Places    Place  // where the nodes may run
	Hits      string // what its hits count; "" for a repair
	Band      Band   // how the report draws it while it is active; "" if it is instantaneous
	Effect    Effect // on traffic, for a network fault
	Drawn     Drawn
	LifeCycle LifeCycle

	cover  func(*Op, *topology) (reach, error) // finds the op's targets; nil: its one node
	ends   func(op, active Op) bool            // whether op ends active, within its scope; nil: it ends only the kinds whose Repair it is
	check  func(Args) error                    // validates the arguments; nil: the kind takes none
	off    func(Args) bool                     // whether an op with these arguments only ends earlier ops
	random func(Args) bool                     // whether an op with these arguments needs a seed
	say    func(Op) words
}

// words holds the phrases that describe an op.
type words struct {
	do     string // for errors, and the events of the network: "delay node-1 → node-2"
	done   string // for the log, after the subject: "delayed by 5ms to 7ms"
	amount string // for the events of the network, after do: "5ms to 7ms"
}

// Drawn says when a search includes a kind in the faults that it draws at random.
type Drawn int

// The values of Drawn.
const (
	Never     Drawn = iota
	OnRequest       // only if an option of the test asks for it
	ByDefault       // any replicated store should survive it
)

// UseInSearch says for the manual when a search uses the kind: "default", "on request" or "always"; "" if never.
func (k *Kind) UseInSearch() string {
	if k.Name == Action { // Only does not exclude actions
		return "always"
	}
	return [...]string{ByDefault: "default", OnRequest: "on request"}[k.Drawn]
}

// Requirements lists the kind's Places and Needs for the manual: "local, disk".
func (k *Kind) Requirements() string {
	var place string
	switch k.Places {
	case Anywhere:
	case InProcess:
		place = "local"
	default:
		place = "no " + (Anywhere &^ k.Places).String()
	}
	return strings.Trim(place+", "+k.Needs.String(), ", ")
}

// BlocksLinks reports whether nothing passes a link while the kind is active on it.
func (k *Kind) BlocksLinks() bool { return k.Effect&Held != 0 }

// A Layer is the part of a cluster that an op acts on. Each layer has an [Executor].
type Layer int

// The layers.
const (
	Process Layer = iota
	Network
	Disk
	Clock
)

// A Need is a set of things that an op depends on.
type Need uint16

// The needs. A cluster has links and disks only if distgen has seen that its test needs them.
const (
	NeedNetwork    Need = 1 << iota
	NeedShaping         // a network that can delay, throttle and drop
	NeedDisk            // the node has its own file system
	NeedFailpoints      // a program that was built with failpoints
	NeedRunning         // the node's process exists
	NeedDown            // the node has no process
	NeedClock           // the permission to trace the node
	NeedSites           // a node that is instrumented
	NeedProxy           // a network in which dist sees the traffic
)

func (n Need) String() string {
	return members(n, "network", "shaping", "disk", "failpoints", "a running node", "a node that is down", "clock", "instrument", "links")
}

// A Place is a set of places where nodes run.
type Place uint8

// The places.
const (
	InProcess Place = 1 << iota
	InContainer
	InPod
	Anywhere = InProcess | InContainer | InPod
)

func (p Place) String() string { return members(p, "process", "container", "pod") }

func members[Set ~uint8 | ~uint16](set Set, names ...string) string {
	var in []string
	for i, name := range names {
		if set&(1<<i) != 0 {
			in = append(in, name)
		}
	}
	return strings.Join(in, ", ")
}

// A Band is a style in which the report draws the time of a fault.
type Band string

// The bands.
const (
	BandCut   Band = "cut"
	BandPause Band = "pause"
	BandSlow  Band = "slow" // the node keeps working, but is impaired
	BandDisk  Band = "disk"
	BandClock Band = "clock"
)

// Lookup returns the row of a kind, or nil.
func Lookup(name string) *Kind {
	for i := range Kinds {
		if Kinds[i].Name == name {
			return &Kinds[i]
		}
	}
	return nil
}

// Needing returns the names of the faults that have any of these needs.
func Needing(need Need) (names []string) {
	for _, k := range Kinds {
		if k.Needs&need != 0 && k.Hits != "" {
			names = append(names, k.Name)
		}
	}
	return names
}

// NeedsOf returns what a cluster must be prepared for if its test names a function, such as
// "Cluster.Partition", "Node.Disk" or "nemesis.Halves".
func NeedsOf(function string) (need Need) {
	for _, k := range kindsOf(function) {
		need |= k.Needs
	}
	return need
}

// IsInjectedBy reports whether a test that names such a function may inject any fault.
func IsInjectedBy(function string) bool { return kindsOf(function) != nil }

func kindsOf(function string) (kinds []Kind) {
	name, scheduled := strings.CutPrefix(function, "nemesis.")
	makes := func(method string) bool {
		receiver, _, _ := strings.Cut(method, ".")
		return method == function || receiver == selectors[function]
	}
	for _, k := range Kinds {
		if k.Hits != "" && (scheduled && slices.Contains(k.Nemesis, name) || slices.ContainsFunc(k.Methods, makes)) {
			kinds = append(kinds, k)
		}
	}
	return kinds
}

// verb returns the say function of a kind that has no arguments.
func verb(do, done string) func(Op) words {
	return func(op Op) words { return words{do: do + " " + op.Subject(), done: done} }
}
