package faultplan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

// A Step is one fault: when it is injected, what it is, and when it is undone. No step refers to
// another by name or number, so a plan stays valid when any of them is deleted.
type Step struct {
	// A step is triggered after it has waited for these six conditions, in order.
	At     Duration `json:"at,omitempty"`     // since the faults began
	With   bool     `json:"with,omitempty"`   // the step before this one has been triggered
	Then   bool     `json:"then,omitempty"`   // the step before this one has taken effect, or was skipped
	Healed bool     `json:"healed,omitempty"` // all steps before this one have been undone
	On     Event    `json:"on,omitzero"`
	After  Duration `json:"after,omitempty"` // a further wait

	// Kind is a name in [fault.Kinds], or Wait. The kinds that wait for a file operation, a failpoint or a message are armed at the
	// trigger, and take effect when a node gets there.
	Kind    string     `json:"kind"`
	Action  string     `json:"action,omitempty"` // the action's name, if Kind is fault.Action
	Nodes   []Target   `json:"nodes,omitempty"`
	Peers   []Target   `json:"peers,omitempty"` // the other end of links
	Both    bool       `json:"both,omitempty"`  // the links from Peers to Nodes, too
	Args    fault.Args `json:"args,omitzero"`
	Reorder bool       `json:"reorder,omitempty"` // a power failure keeps some of what was not synced
	Sites   []string   `json:"sites,omitempty"`   // of a preemption; nil: any
	// Rounds repeats an action, a reset, or a preemption at each of its sites in turn. In a preemption, the field For is then the
	// timeout of each wait for Until. In a reset, For is the interval between rounds.
	Rounds int `json:"rounds,omitempty"`

	// Aim makes a drawn step wait for the points that have been tried least in this situation. The plan then records the point
	// that was hit instead, and a replay ignores Aim.
	Aim point.Situation `json:"aim,omitempty"`

	// Throughout keeps a crash at a file operation armed until all steps before this one have been undone. Those may be what makes a
	// node run the code of its point.
	Throughout bool `json:"throughout,omitempty"`

	// The step is undone after it has waited for these three conditions, in order. A node that the step has terminated restarts
	// then.
	Across bool     `json:"across,omitempty"` // the next step is being undone; only for a preemption
	Until  Event    `json:"until,omitzero"`
	For    Duration `json:"for,omitempty"`
}

// Wait is the kind of a step in which only time passes. It is no fault, and has no targets.
const Wait = "wait"

// An Event is something that a step waits for. If both fields are set, the step waits for the role first. It stops waiting after
// [WaitTimeout].
type Event struct {
	New     string `json:"new,omitempty"`     // this role gets a new holder
	Answers int    `json:"answers,omitempty"` // clients get this many more answers; in a workload, only writes count
}

const (
	// WaitTimeout is how long a step waits for each part of an Event. It covers an election of etcd.
	WaitTimeout = 2 * time.Second
	// ArmedFor and ArmedAnswers limit how long a step waits for a file operation or a failpoint.
	ArmedFor     = time.Second
	ArmedAnswers = 100
	// MaxLease is the limit of Space.Lease. A trial has five minutes.
	MaxLease = 2 * time.Minute
	// MaxVirtualLease replaces it in a simulation, where a trial has two days.
	MaxVirtualLease = 24 * time.Hour
	// MaxRounds is the limit of Step.Rounds.
	MaxRounds = 1000
	// MaxTime is the limit of each time in a step.
	MaxTime = Duration(30 * time.Hour)
)

// A Duration is written as text in JSON: "250ms".
type Duration time.Duration

func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText implements [encoding.TextMarshaler].
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	if err != nil {
		return fmt.Errorf(`%q is not a duration: write one such as "250ms"`, text)
	}
	*d = Duration(parsed)
	return nil
}

// Kinds returns the kinds of fault that a step can have, in the order of [fault.Kinds].
func Kinds() (names []string) {
	for _, k := range fault.Kinds {
		if k.Drawn != fault.Never && k.Name != fault.DiskReorder { // reordering is part of a power failure's step
			names = append(names, k.Name)
		}
	}
	return names
}

// OnLinks reports whether steps of a kind have Peers.
func OnLinks(kind string) bool {
	if kind == Wait || kind == fault.Isolate || kind == fault.Partition || fault.OnMessages(kind) {
		return false
	}
	return fault.Lookup(kind).Layer == fault.Network
}

// IsOnMessages reports whether the step waits for a message.
func (s Step) IsOnMessages() bool { return fault.OnMessages(s.Kind) }

// Harms reports whether a kind destroys data permanently.
func Harms(kind string) bool { return fault.LifeCycleOf(kind).Harm != fault.Unharmed }

// Validate returns an error if the step is invalid on any cluster.
func (s Step) Validate() error {
	if s.Kind != Wait && !slices.Contains(Kinds(), s.Kind) {
		return fmt.Errorf("a step cannot be of kind %q: use one of %s", s.Kind, strings.Join(Kinds(), ", "))
	}
	switch {
	case s.Kind == Wait && (len(s.Nodes) > 0 || s.Args != fault.Args{} || s.Until != Event{}):
		return errors.New(`a wait only lets time pass: remove "nodes", "args" and "until"`)
	case s.IsOnMessages() && (s.For != 0 || s.Until != Event{}):
		return fmt.Errorf(`%s ends with its last message: remove "for" and "until", and set "delay" or "window" in "args"`, s.Kind)
	case s.Kind != Wait && len(s.Nodes) == 0:
		return errors.New(`the step has no targets: add "nodes", such as ["node-1"] or ["all"]`)
	case OnLinks(s.Kind) && len(s.Peers) == 0:
		return fmt.Errorf(`%s needs the other end of its links: add "peers", such as ["all"]`, s.Kind)
	case !OnLinks(s.Kind) && (len(s.Peers) > 0 || s.Both):
		return fmt.Errorf(`%s is not a fault of single links: remove "peers" and "both"`, s.Kind)
	case !OnLinks(s.Kind) && slices.ContainsFunc(s.Nodes, Target.IsOutside):
		return fmt.Errorf("%s is not a fault of single links, so it cannot target %q or %q: name other nodes", s.Kind, Dependencies, Client)
	case slices.Contains(s.Nodes, Client), s.LosesReplies() && (s.Kind != fault.Sever || s.Both || len(s.Peers) > 1):
		return fmt.Errorf(`%q can be targeted only to drop replies: make it the only entry in "peers" of a sever step, without "both"`, Client)
	case s.Reorder && !fault.LifeCycleOf(s.Kind).LosesPower:
		return fmt.Errorf(`%s is not a power failure: remove "reorder"`, s.Kind)
	case s.Throughout && s.Kind != fault.KillAt && s.Kind != fault.PowerOffAt:
		return fmt.Errorf(`%s is not a crash at a file operation: remove "throughout"`, s.Kind)
	case min(s.At, s.After, s.For) < 0 || max(s.At, s.After, s.For) > MaxTime:
		return fmt.Errorf(`"at", "after" and "for" must be from 0s to %v`, MaxTime)
	case min(s.On.Answers, s.Until.Answers) < 0:
		return errors.New(`"answers" must not be negative`)
	case (s.Kind == fault.Action) != (s.Action != ""):
		return errors.New(`a step has the name of an "action" if and only if its "kind" is "action"`)
	case s.Kind != fault.Preempt && (s.Sites != nil || s.Rounds != 0 && s.Kind != fault.Action && s.Kind != fault.Reset || s.Across):
		return fmt.Errorf(`%s is not a preemption: remove "sites", "rounds" and "across"`, s.Kind)
	case s.Sites != nil && len(s.Sites) == 0:
		return errors.New(`"sites" is empty: name some, or remove it to allow any`)
	case s.Rounds < 0 || s.Rounds > MaxRounds:
		return fmt.Errorf(`"rounds" must be from 1 to %d`, MaxRounds)
	case s.Rounds > 0 && s.Kind == fault.Preempt && (s.Across || s.Until.New != ""):
		return errors.New(`a preemption with "rounds" can wait only for "answers": remove "rounds", or "across" and "new"`)
	case s.Kind == fault.Failpoint && s.Args.Name == "":
		return errors.New(`the failpoint has no name: add "args": {"name": …, "terms": "panic"}`)
	}
	for _, t := range slices.Concat(s.Nodes, s.Peers) {
		if _, err := t.parse(); err != nil {
			return err
		}
	}
	switch s.Kind {
	case Wait:
		return nil
	case fault.Action:
		return CheckAction(s.Action)
	}
	op := fault.Op{Kind: s.Kind, Args: s.Args}
	if op.IsRepair() {
		return fmt.Errorf(`with these "args", %s does nothing: correct them, or delete the step`, s.Kind)
	}
	if err := op.CheckArgs(); err != nil {
		return fmt.Errorf("%s: %w", s.Kind, err)
	}
	return nil
}

// LosesReplies reports whether the step acts on the test's own connections.
func (s Step) LosesReplies() bool { return slices.Contains(s.Peers, Client) }

// TakesAway reports whether steps of a kind cause an outage.
func TakesAway(kind string) bool {
	return slices.Contains(crashes, kind) || slices.Contains(cutOffs, kind) || fault.LifeCycleOf(kind).Armed
}

// Name returns the key of the step's hits: the [ActionKey] of its action, or else its kind.
func (s Step) Name() string {
	if s.Action != "" {
		return ActionKey(s.Action)
	}
	return s.Kind
}

// Simpler returns valid steps that each differ from s in one respect, the greatest simplification first. Repeated simplification
// terminates.
func (s Step) Simpler() (steps []Step) {
	try := func(applies bool, change func(*Step)) {
		if simpler := s; applies {
			change(&simpler)
			steps = append(steps, simpler)
		}
	}
	const longOutage = Duration(4 * time.Second) // perhaps only its time matters
	const short = Duration(200 * time.Millisecond)
	half := func(d Duration) Duration { return Duration(time.Duration(d / 2).Round(time.Millisecond)) }
	unarmed := fault.LifeCycleOf(s.Kind).Unarmed
	try(s.Kind != Wait && s.For > longOutage, func(s *Step) {
		*s = Step{At: s.At, With: s.With, Then: s.Then, Healed: s.Healed, On: s.On, After: s.After, Kind: Wait, For: s.For}
	})
	try(s.IsOnMessages() && s.Args.Window > 0, func(s *Step) { s.Args.Window, s.Args.Fraction = 0, 0 })
	try(s.IsOnMessages() && s.Args.Fraction > 0, func(s *Step) { s.Args.Fraction = 0 })
	try(s.IsOnMessages() && !slices.Contains(s.Nodes, All), func(s *Step) { s.Nodes = []Target{All} })
	try(s.Kind == fault.LostMessage && s.Args.Delay > 0, func(s *Step) { s.Args.Delay = 0 })
	try(unarmed != "", func(s *Step) { s.Kind, s.Args, s.Throughout = unarmed, fault.Args{}, false })
	for _, simpler := range point.Simpler(s.Args.Point) {
		try(true, func(s *Step) { s.Args.Point = simpler })
	}
	try(s.Kind == fault.PowerOff && !s.Reorder || s.Kind == fault.Move, func(s *Step) { s.Kind = fault.Kill })
	try(s.Reorder, func(s *Step) { s.Reorder = false })
	try(s.Kind != fault.Preempt && s.Rounds > 1, func(s *Step) { s.Rounds = 0 })
	try(s.On != Event{}, func(s *Step) { s.On = Event{} })
	for i := range s.Nodes {
		try(len(s.Nodes) > 1, func(s *Step) { s.Nodes = slices.Delete(slices.Clone(s.Nodes), i, i+1) })
	}
	try(s.After > short, func(s *Step) { s.After = half(s.After) })
	try(s.At > 2*short, func(s *Step) { s.At = half(s.At) })
	try(s.For > 2*short, func(s *Step) { s.For = half(s.For) })
	try(s.IsOnMessages() && Duration(s.Args.Delay) > 2*short, func(s *Step) { s.Args.Delay = time.Duration(half(Duration(s.Args.Delay))) })
	return steps
}
