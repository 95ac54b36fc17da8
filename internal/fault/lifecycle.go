package fault

// A LifeCycle is the life cycle of a kind of fault: when the fault takes effect, what happens to its node, and how it is undone.
// Schedules and searches both follow it. A fault with the zero LifeCycle takes effect at once, leaves its node running, and is undone
// by the repair of its layer.
type LifeCycle struct {
	// Armed says that the fault takes effect only when the node reaches a file operation or a failpoint.
	Armed bool
	// Unarmed is the kind that has the same effect at once; "" if there is none.
	Unarmed string
	Fate    Fate
	// Repair is the kind of op that undoes a fault of a process; "" if that takes a restart.
	Repair string

	Harm       Harm
	Reversible bool // the same op with the same seed undoes the harm
	LosesPower bool // unsynced writes are lost, in the ways that DiskReorder allows
}

// A Fate is what a fault does to the process of its node.
type Fate int

// The fates.
const (
	Survives  Fate = iota
	MayExit        // the process may exit, even long after the fault has been undone
	Tainted        // like MayExit, and the process cannot be trusted to recover: undoing the fault restarts it
	Down           // the process is terminated, and undoing the fault restarts it
	Restarted      // the fault itself starts a new process, and there is nothing to undo
)

// Holds reports whether the node must not be restarted while the fault is in effect.
func (l LifeCycle) Holds() bool { return l.Fate == MayExit || l.Fate == Tainted || l.Fate == Down }

// LifeCycleOf returns the life cycle of a kind; the zero LifeCycle if there is no such kind.
func LifeCycleOf(kind string) LifeCycle {
	if k := Lookup(kind); k != nil {
		return k.LifeCycle
	}
	return LifeCycle{}
}
