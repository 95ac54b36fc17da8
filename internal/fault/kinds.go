package fault

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/text/plural"
)

// The names of the kinds.
const (
	Kill      = "kill"
	Stop      = "stop"
	Restart   = "restart"
	RestartAs = "restart-as"
	Move      = "move"
	Signal    = "signal"
	Pause     = "pause"
	Resume    = "resume"
	Failpoint = "failpoint"
	PowerOff  = "power-off"

	Preempt = "preempt"
	Release = "release"

	FlipBits = "flip-bits"
	Truncate = "truncate"
	Replace  = "replace"

	DiskFull = "disk-full"
	DiskFail = "disk-fail"
	DiskSlow = "disk-slow"
	DiskHeal = "disk-heal"

	KillAt      = "kill-at"
	PowerOffAt  = "power-off-at"
	DiskReorder = "disk-reorder"

	ClockStep = "clock-step"
	ClockRate = "clock-rate"
	ClockHeal = "clock-heal"

	Partition = "partition"
	Isolate   = "isolate"
	Cut       = "cut"
	Sever     = "sever"
	Delay     = "delay"
	Bandwidth = "bandwidth"
	Loss      = "loss"
	Reset     = "reset"
	Heal      = "heal"

	ReorderDatagrams   = "reorder-datagrams"
	DuplicateDatagrams = "duplicate-datagrams"

	LateMessage = "late-message"
	LostMessage = "lost-message"

	Action = "action"
)

// Args are the arguments of all kinds. Each kind reads its own.
type Args struct {
	Program string `json:"program,omitempty"` // a [program.NAME]
	Name    string `json:"name,omitempty"`    // of a failpoint
	Terms   string `json:"terms,omitempty"`   // in gofail's syntax

	Start  *Settings `json:"-" cbor:"start,omitempty"` // makes a restart the start of a node that is down; variables may be secrets
	Signal string    `json:"signal,omitempty"`         // "SIGHUP"

	Files  string        `json:"files,omitempty"` // a pattern; "": all files
	Reads  bool          `json:"reads,omitempty"`
	Writes bool          `json:"writes,omitempty"`
	Syncs  bool          `json:"syncs,omitempty"`
	Errno  syscall.Errno `json:"errno,omitempty" cbor:"-"` // only a cluster in the same process has disks
	At     int64         `json:"at,omitempty"`             // the trigger fires at the nth selected file operation, from 1
	Point  string        `json:"point,omitempty"`          // selects operations by their name in package point; may list several names

	// Message selects the first message at a point of package point; it may list several. During the Window that follows, the
	// fault also hits that message's retries, or else a Fraction of the messages at that point on any link.
	Message string `json:"message,omitempty"`

	Offset *int64 `json:"offset,omitempty"` // of damage in its file; nil: by seed, or at the end
	Bits   int64  `json:"bits,omitempty"`   // to flip
	Bytes  int64  `json:"bytes,omitempty"`  // to remove

	Step   time.Duration `json:"step,omitempty"`   // of a wall clock
	Factor float64       `json:"factor,omitempty"` // the rate of a clock

	Delay    time.Duration `json:"delay,omitempty"`
	Jitter   time.Duration `json:"jitter,omitempty"`
	Rate     int64         `json:"rate,omitempty"`     // bytes per second
	Fraction float64       `json:"fraction,omitempty"` // of the packets, or of the sites; 0 to 1

	Window     time.Duration `json:"window,omitempty"`     // how long the sites wait for a goroutine
	Goroutines int           `json:"goroutines,omitempty"` // the maximum number to park; 0: as many as arrive
	Rare       bool          `json:"rare,omitempty"`       // only at sites that the node's ordinary work does not reach
}

// MaxDelay is the longest delay of a link, and the longest jitter.
const MaxDelay = time.Hour

// MaxWindow is the longest window of a preemption. Other faults of the node's process wait meanwhile.
const MaxWindow = 10 * time.Second

// selectors are the methods of package dist that return a type whose methods make faults.
var selectors = map[string]string{"Cluster.Link": "Link", "Cluster.Links": "Link", "Cluster.Client": "Link", "Node.Disk": "Disk", "Node.Clock": "Clock", "Cluster.Clock": "Clock"}

// Kinds is the table of all kinds of op.
var Kinds = []Kind{
	{
		Name: Kill, Methods: []string{"Node.Kill"}, Nemesis: []string{"Kill", "Crash"},
		Doc:   "SIGKILL. What was written survives, synced or not.",
		Layer: Process, Places: Anywhere, Hits: "processes signalled",
		Drawn: ByDefault, LifeCycle: LifeCycle{Fate: Down},
		ends: all, say: verb("kill", "killed"),
	},
	{
		Name: Stop, Methods: []string{"Node.Stop"}, Nemesis: []string{"Stop"},
		Doc:   "A graceful stop.",
		Layer: Process, Places: Anywhere, Hits: "nodes stopped",
		Drawn: OnRequest, LifeCycle: LifeCycle{Fate: Down},
		ends: all, say: verb("stop", "stopped"),
	},
	{
		Name: Restart, Methods: []string{"Node.Restart", "Node.Start", "Cluster.Start"}, Nemesis: []string{"Restart"},
		Doc:   "A new process, with the same addresses and directory.",
		Layer: Process, Places: Anywhere, Hits: "nodes started",
		LifeCycle: LifeCycle{Fate: Restarted},
		ends:      all, say: sayRestart,
	},
	{
		Name: Move, Methods: []string{"Node.Move"},
		Doc:   "A kill, after which the node has new addresses and its old directory.",
		Layer: Process, Places: InProcess, Hits: "nodes moved",
		Drawn: OnRequest, LifeCycle: LifeCycle{Fate: Down},
		ends: all, say: verb("move", "moved"),
	},
	{
		Name: Signal, Methods: []string{"Node.Signal"},
		Doc:   "A signal such as SIGHUP.",
		Layer: Process, Needs: NeedRunning, Places: Anywhere, Hits: "processes signalled",
		check: checkSignal,
		say: func(op Op) words {
			name := cmp.Or(op.Args.Signal, "a signal")
			return words{do: "send " + name + " to " + op.Subject(), done: "sent " + name}
		},
	},
	{
		Name: RestartAs, Methods: []string{"Node.RestartAs"}, Nemesis: []string{"RestartAs"},
		Doc:   "A restart as another program, for an upgrade.",
		Layer: Process, Places: Anywhere, Hits: "nodes started",
		LifeCycle: LifeCycle{Fate: Restarted},
		ends:      all,
		say: func(op Op) words {
			return words{do: "restart " + op.Subject() + " as " + op.Args.Program, done: "restarted as " + op.Args.Program}
		},
	},
	{
		Name: Pause, Methods: []string{"Node.Pause"}, Nemesis: []string{"Pause"},
		Doc:   "SIGSTOP. Connections stay open, and nothing answers.",
		Layer: Process, Needs: NeedRunning, Places: Anywhere, Hits: "processes signalled", Band: BandPause,
		Drawn: ByDefault, LifeCycle: LifeCycle{Repair: Resume},
		ends: only(Pause), say: verb("pause", "paused"),
	},
	{
		Name: Resume, Methods: []string{"Node.Resume"},
		Doc:   "SIGCONT.",
		Layer: Process, Needs: NeedRunning, Places: Anywhere,
		say: verb("resume", "resumed"),
	},
	{
		Name: Failpoint, Methods: []string{"Node.Failpoint"}, Nemesis: []string{"Failpoint"},
		Doc:   "A panic, delay or error [at a marked line](programs.md#failpoints).",
		Layer: Process, Needs: NeedFailpoints | NeedRunning, Places: InProcess | InPod, Hits: "evaluations", Band: BandSlow,
		Drawn: OnRequest, LifeCycle: LifeCycle{Armed: true, Fate: Tainted},
		ends: func(op, active Op) bool {
			return active.Kind == Failpoint && SameFailpoint(op.Args.Name, active.Args.Name)
		},
		check: func(a Args) (err error) {
			if !noTerms(a) {
				_, err = Terms(a.Terms)
			}
			return err
		},
		off: noTerms,
		say: func(op Op) words {
			w := words{do: "set failpoint " + op.Args.Name + " of " + op.Subject(), done: "failpoint " + op.Args.Name + " set to " + op.Args.Terms}
			if noTerms(op.Args) {
				w.done = "failpoint " + op.Args.Name + " cleared"
			}
			return w
		},
	},
	{
		Name: PowerOff, Methods: []string{"Node.PowerOff"}, Nemesis: []string{"PowerOff"},
		Doc:   "A kill that also loses unsynced writes.",
		Layer: Process, Needs: NeedDisk, Places: InProcess, Hits: "bytes lost",
		Drawn: ByDefault, LifeCycle: LifeCycle{Fate: Down, LosesPower: true},
		ends: all, random: func(Args) bool { return true }, say: verb("power off", "powered off"),
	},
	{
		Name:  Preempt,
		Doc:   "Parks a goroutine, to [provoke a race](../searching.md#finding-races).",
		Layer: Process, Needs: NeedSites, Places: InProcess, Hits: "goroutines parked", Band: BandSlow,
		Drawn: ByDefault, LifeCycle: LifeCycle{Repair: Release},
		check: func(a Args) error {
			switch {
			case a.Window <= 0 || a.Window > MaxWindow:
				return fmt.Errorf("the window must be above 0 and at most %v, and is %v", MaxWindow, a.Window)
			case a.Goroutines < 0:
				return fmt.Errorf("the number of goroutines must not be negative, and is %d", a.Goroutines)
			}
			return checkFraction(a)
		},
		random: func(Args) bool { return true }, say: verb("preempt", "preempted"),
	},
	{
		Name: Release, Layer: Process, Places: InProcess,
		Doc: "Lets it go on.",
		say: verb("release the goroutines of", "released"),
	},

	{
		Name: FlipBits, Methods: []string{"Disk.FlipBits"}, Nemesis: []string{"FlipBits"},
		Doc:   "Corrupts a file.",
		Layer: Process, Needs: NeedDown, Places: InProcess, Hits: "bits flipped",
		Drawn: OnRequest, LifeCycle: LifeCycle{Fate: Down, Harm: Damaged, Reversible: true},
		check: checkFlipBits, random: func(Args) bool { return true }, say: flipWords,
	},
	{
		Name: Truncate, Methods: []string{"Disk.Truncate"}, Nemesis: []string{"Truncate"},
		Doc:   "Removes the end of a file.",
		Layer: Process, Needs: NeedDown, Places: InProcess, Hits: "bytes removed",
		Drawn: OnRequest, LifeCycle: LifeCycle{Fate: Down, Harm: Damaged},
		check: checkTruncate, random: func(Args) bool { return true }, say: truncateWords,
	},
	{
		Name: Replace, Methods: []string{"Node.Replace"}, Nemesis: []string{"Replace"},
		Doc:   "A restart with an empty disk.",
		Layer: Process, Places: Anywhere, Hits: "nodes started",
		Drawn: OnRequest, LifeCycle: LifeCycle{Fate: Restarted, Harm: Replaced},
		ends: all, say: verb("replace", "replaced"),
	},

	{
		Name: DiskFull, Methods: []string{"Disk.Full"}, Nemesis: []string{"DiskFull"},
		Doc:   "ENOSPC.",
		Layer: Disk, Needs: NeedDisk, Places: InProcess, Hits: "file operations failed", Band: BandDisk,
		Drawn: OnRequest, LifeCycle: LifeCycle{Fate: MayExit},
		check: func(a Args) error {
			if a.Reads && !a.Writes {
				return errors.New("reads need no space: to make them fail, use Reads().Fail")
			}
			return checkFiles(a)
		},
		say: func(op Op) words { return diskWords(op, "fill", "filled") },
	},
	{
		Name: DiskFail, Methods: []string{"Disk.Fail"}, Nemesis: []string{"DiskFail", "DiskFailSyncs"},
		Doc:   "Writes, syncs or reads return an error.",
		Layer: Disk, Needs: NeedDisk, Places: InProcess, Hits: "file operations failed", Band: BandDisk,
		Drawn: OnRequest, LifeCycle: LifeCycle{Fate: Tainted},
		check: func(a Args) error {
			const kernelOnly = 512 // FUSE rejects a reply with an errno this high, and the node would hang
			if a.Errno == 0 || a.Errno >= kernelOnly {
				return fmt.Errorf("%d is not an error number: pass one such as syscall.EIO", a.Errno)
			}
			return checkFiles(a)
		},
		say: func(op Op) words {
			return diskWords(op, "fail", fmt.Sprintf("set to fail with %q", op.Args.Errno.Error()))
		},
	},
	{
		Name: DiskSlow, Methods: []string{"Disk.Slow"}, Nemesis: []string{"DiskSlow"},
		Doc:   "Delays file operations.",
		Layer: Disk, Needs: NeedDisk, Places: InProcess, Hits: "file operations delayed", Band: BandDisk,
		Drawn: ByDefault,
		check: func(a Args) error {
			if a.Delay < 0 {
				return fmt.Errorf("slower by %v: a delay must not be negative", a.Delay)
			}
			return checkFiles(a)
		},
		say: func(op Op) words { return diskWords(op, "slow down", "slowed by "+op.Args.Delay.String()) },
	},
	{
		Name: DiskReorder, Methods: []string{"Disk.Reorder"}, Nemesis: []string{"Reorder"},
		Doc:   "Power failures keep some unsynced writes.",
		Layer: Disk, Needs: NeedDisk, Places: InProcess, Hits: "power failures with unsynced changes", Band: BandDisk,
		Drawn: ByDefault,
		check: checkReorder, say: verb("reorder the writes of", "disk set to reorder writes"),
	},
	{
		Name: KillAt, Methods: []string{"Trigger.Kill"}, Nemesis: []string{"KillAt"},
		Doc:   "A kill just before a chosen file operation.",
		Layer: Disk, Needs: NeedDisk, Places: InProcess, Hits: "crashes", Band: BandDisk,
		Drawn: ByDefault, LifeCycle: LifeCycle{Armed: true, Unarmed: Kill, Fate: Down},
		check: checkTrigger, say: triggerWords("kill", "killed"),
	},
	{
		Name: PowerOffAt, Methods: []string{"Trigger.PowerOff"}, Nemesis: []string{"PowerOffAt"},
		Doc:   "A power failure at that point.",
		Layer: Disk, Needs: NeedDisk, Places: InProcess, Hits: "crashes", Band: BandDisk,
		Drawn: ByDefault, LifeCycle: LifeCycle{Armed: true, Unarmed: PowerOff, Fate: Down, LosesPower: true},
		check: checkTrigger, random: func(Args) bool { return true }, say: triggerWords("power off", "powered off"),
	},
	{
		Name: DiskHeal, Methods: []string{"Disk.Heal"},
		Doc:   "Ends disk faults.",
		Layer: Disk, Needs: NeedDisk, Places: InProcess,
		ends: all, say: verb("heal the disk of", "disk healed"),
	},

	{
		Name: ClockStep, Methods: []string{"Clock.Step"}, Nemesis: []string{"ClockStep"},
		Doc:   "The wall clock jumps.",
		Layer: Clock, Needs: NeedClock, Places: InProcess, Hits: "processes on the changed clock", Band: BandClock,
		Drawn: OnRequest,
		say: func(op Op) words {
			return words{do: "step the clock of " + op.Subject() + " by " + signed(op.Args.Step), done: "clock stepped by " + signed(op.Args.Step)}
		},
	},
	{
		Name: ClockRate, Methods: []string{"Clock.Rate"}, Nemesis: []string{"ClockRate"},
		Doc:   "Clocks run fast or slow.",
		Layer: Clock, Needs: NeedClock, Places: InProcess, Hits: "processes on the changed clock", Band: BandClock,
		Drawn: OnRequest,
		ends:  only(ClockRate), check: func(a Args) error { return CheckClockRate(a.Factor) },
		say: func(op Op) words {
			return words{do: "set the clock rate of " + op.Subject(), done: fmt.Sprintf("clock rate set to %v", op.Args.Factor)}
		},
	},
	{
		Name: ClockHeal, Methods: []string{"Clock.Heal"},
		Doc:   "Ends clock faults.",
		Layer: Clock, Needs: NeedClock, Places: InProcess,
		ends: all, say: verb("heal the clock of", "clock healed"),
	},

	{
		Name: Partition, Methods: []string{"Cluster.Partition"}, Nemesis: []string{"Halves", "Isolate"},
		Doc:   "Cuts all links between sets of nodes.",
		Layer: Network, Needs: NeedNetwork, Places: Anywhere, Hits: "connections and datagrams held", Band: BandCut, Effect: Held,
		Drawn: OnRequest,
		cover: betweenSides, ends: only(Partition, Isolate, Cut, Sever),
		say: func(op Op) words {
			return words{do: "partition " + op.sides(","), done: "partitioned: " + op.sides(", ")}
		},
	},
	{
		Name: Isolate, Methods: []string{"Cluster.Isolate"},
		Doc:   "Cuts all links of one node.",
		Layer: Network, Needs: NeedNetwork, Places: Anywhere, Hits: "connections and datagrams held", Band: BandCut, Effect: Held,
		Drawn: OnRequest,
		cover: aroundNode, say: verb("isolate", "isolated"),
	},
	{
		Name: Cut, Methods: []string{"Link.Cut"}, Nemesis: []string{"Bridge", "Ring", "CutInbound", "CutOutbound", "CutClient"},
		Doc:   "Holds traffic until the link heals.",
		Layer: Network, Needs: NeedNetwork, Places: Anywhere, Hits: "connections and datagrams held", Band: BandCut, Effect: Held,
		Drawn: ByDefault,
		cover: links, say: verb("cut", "cut"),
	},
	{
		Name: Sever, Methods: []string{"Link.Sever"}, Nemesis: []string{"Sever", "SeverHalves", "LostReplies"},
		Doc:   "Drops traffic. Healing resets the connections.",
		Layer: Network, Needs: NeedNetwork, Places: Anywhere, Hits: "connections and datagrams held or reset", Band: BandCut, Effect: Held | Broken,
		Drawn: ByDefault,
		cover: links, say: verb("sever", "severed"),
	},
	{
		Name: Delay, Methods: []string{"Link.Delay"}, Nemesis: []string{"Slow", "SlowClient"},
		Doc:   "Adds latency.",
		Layer: Network, Needs: NeedNetwork | NeedShaping, Places: Anywhere, Hits: "connections and datagrams delayed", Band: BandSlow, Effect: Slowed,
		Drawn: ByDefault,
		cover: links, ends: only(Delay),
		check: func(a Args) error {
			switch {
			case a.Delay < 0 || a.Jitter < 0:
				return fmt.Errorf("by %v and up to %v more: a delay must not be negative", a.Delay, a.Jitter)
			case a.Delay > MaxDelay || a.Jitter > MaxDelay:
				return fmt.Errorf("by %v and up to %v more: the longest is %v; to stop all traffic, use Cut", a.Delay, a.Jitter, MaxDelay)
			}
			return nil
		},
		off:    func(a Args) bool { return a.Delay == 0 && a.Jitter == 0 },
		random: func(a Args) bool { return a.Jitter > 0 },
		say: func(op Op) words {
			span := op.Args.delays()
			return words{do: "delay " + op.Subject(), done: "delayed by " + span, amount: span}
		},
	},
	{
		Name: Bandwidth, Methods: []string{"Link.Bandwidth"},
		Doc:   "Limits throughput.",
		Layer: Network, Needs: NeedNetwork | NeedShaping, Places: Anywhere, Hits: "connections and datagrams delayed", Band: BandSlow, Effect: Slowed,
		Drawn: OnRequest,
		cover: links, ends: only(Bandwidth),
		check: func(a Args) error {
			if a.Rate < 0 {
				return fmt.Errorf("to %d bytes a second: a bandwidth must not be negative", a.Rate)
			}
			return nil
		},
		off: func(a Args) bool { return a.Rate == 0 },
		say: func(op Op) words {
			rate := fmt.Sprintf("%d bytes a second", op.Args.Rate)
			return words{do: "slow down " + op.Subject(), done: "limited to " + rate, amount: rate}
		},
	},
	{
		Name: Loss, Methods: []string{"Link.Loss"}, Nemesis: []string{"Lossy"},
		Doc:   "Drops a share of the datagrams.",
		Layer: Network, Needs: NeedNetwork | NeedShaping, Places: Anywhere, Hits: "datagrams dropped", Band: BandSlow, Effect: Dropped,
		Drawn: OnRequest,
		cover: links, ends: only(Loss),
		check:  checkFraction,
		off:    func(a Args) bool { return a.Fraction == 0 },
		random: func(Args) bool { return true },
		say: func(op Op) words {
			percent := fmt.Sprintf("%.4g %%", 100*op.Args.Fraction)
			return words{do: "drop packets on " + op.Subject(), done: "set to drop " + percent + " of packets", amount: percent}
		},
	},
	{
		Name:  ReorderDatagrams,
		Doc:   "Lets datagrams overtake each other.",
		Layer: Network, Needs: NeedNetwork | NeedShaping | NeedProxy, Places: InProcess | InContainer, Hits: "datagrams delayed", Band: BandSlow, Effect: Reordered,
		Drawn: OnRequest,
		cover: links, ends: only(ReorderDatagrams),
		check: checkStrays, random: func(Args) bool { return true }, say: strayWords("reorder"),
	},
	{
		Name:  DuplicateDatagrams,
		Doc:   "Delivers datagrams again, later.",
		Layer: Network, Needs: NeedNetwork | NeedShaping | NeedProxy, Places: InProcess | InContainer, Hits: "datagrams duplicated", Band: BandSlow, Effect: Duplicated,
		Drawn: OnRequest,
		cover: links, ends: only(DuplicateDatagrams),
		check: checkStrays, random: func(Args) bool { return true }, say: strayWords("duplicate"),
	},
	{
		Name:  LateMessage,
		Doc:   "Delays [one message](explore.md#crash-points-and-message-points), and what follows it on its connection.",
		Layer: Network, Needs: NeedNetwork | NeedProxy, Places: InProcess | InContainer, Hits: "messages delayed", Band: BandSlow,
		Drawn: ByDefault,
		cover: links, check: checkLateMessage, say: messageWords,
	},
	{
		Name:  LostMessage,
		Doc:   "Drops one message and breaks its connection.",
		Layer: Network, Needs: NeedNetwork | NeedProxy, Places: InProcess | InContainer, Hits: "messages lost", Band: BandSlow,
		Drawn: ByDefault,
		cover: links, check: checkMessage, say: messageWords,
	},
	{
		Name: Reset, Methods: []string{"Link.Reset"},
		Doc:   "Resets open connections.",
		Layer: Network, Needs: NeedNetwork, Places: Anywhere, Hits: "connections reset",
		Drawn: ByDefault,
		cover: links, say: verb("reset", "reset"),
	},
	{
		Name: Heal, Methods: []string{"Cluster.Heal", "Link.Heal"},
		Doc:   "Ends network faults.",
		Layer: Network, Needs: NeedNetwork, Places: Anywhere,
		cover: linksOrGroup, ends: all,
		say: func(op Op) words {
			if len(op.Peers) == 0 {
				return words{do: "heal the network", done: "healed"}
			}
			return words{do: "heal " + op.Subject(), done: "healed"}
		},
	},

	{
		Name:  Action,
		Doc:   "Calls [a function of the test](../searching.md#actions).",
		Layer: Process, Needs: NeedRunning, Places: Anywhere, Hits: "calls that succeeded",
		Drawn: OnRequest,
		check: func(Args) error {
			return errors.New("an action is a function of the test, which only a search can call: pass explore.Action to Faults")
		},
		say: verb("run an action on", "acted on"),
	},
}

// all is a Kind.ends function that ends every op of the same layer.
func all(_, _ Op) bool { return true }

// only returns a Kind.ends function that ends the ops of the given kinds.
func only(kinds ...string) func(_, active Op) bool {
	return func(_, active Op) bool { return slices.Contains(kinds, active.Kind) }
}

func noTerms(a Args) bool {
	terms := strings.TrimSpace(a.Terms)
	return terms == "" || terms == "off"
}

func checkFiles(a Args) error {
	if a.Offset != nil {
		return errors.New("only FlipBits and Truncate take an offset: remove Offset")
	}
	if _, err := path.Match(a.Files, ""); err != nil {
		return fmt.Errorf("Files(%q): %w", a.Files, err)
	}
	return nil
}

func diskWords(op Op, do, done string) words {
	if selected := op.Args.Selection(); selected != "" {
		done += " (" + selected + ")"
	}
	return words{do: do + " the disk of " + op.Subject(), done: "disk " + done}
}

// operations names the kinds of file operation that are selected.
func (a Args) operations() (names []string) {
	if a.Reads {
		names = append(names, "read")
	}
	if a.Writes {
		names = append(names, "write")
	}
	if a.Syncs {
		names = append(names, "sync")
	}
	return names
}

// Selection describes the selected file operations: "writes and syncs of wal/*" or "files wal/*"; "" if all are selected.
func (a Args) Selection() string {
	switch names := a.operations(); {
	case names == nil && a.Files == "":
		return ""
	case names == nil:
		return "files " + a.Files
	case a.Files == "":
		return strings.Join(names, "s and ") + "s"
	default:
		return strings.Join(names, "s and ") + "s of " + a.Files
	}
}

// Moment says when a trigger fires: "the 3rd sync of wal/*".
func (a Args) Moment() string {
	nth := "the " + plural.Ordinal(int(a.At)) + " "
	switch names := strings.Join(a.operations(), " or "); {
	case strings.Count(a.Point, point.Or) > 2:
		return "any of " + plural.Of(strings.Count(a.Point, point.Or)+1, "crash point")
	case a.Point != "" && a.Files != "":
		return nth + "operation on " + a.Files + " at " + strconv.Quote(a.Point)
	case a.Point != "":
		return nth + strconv.Quote(a.Point)
	case names == "" && a.Files == "":
		return nth + "file operation"
	case names == "":
		return nth + "operation on " + a.Files
	case a.Files == "":
		return nth + names
	default:
		return nth + names + " of " + a.Files
	}
}

func checkFraction(a Args) error {
	if !(a.Fraction >= 0 && a.Fraction <= 1) { // NaN too
		return fmt.Errorf("the fraction must be from 0 to 1, and is %v", a.Fraction)
	}
	return nil
}
