package faultplan

import (
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

func spaceOf(nodes, roles string, kinds ...string) Space {
	s := Space{Cluster: Cluster{Nodes: strings.Fields(nodes), Roles: strings.Fields(roles)}, Kinds: make(map[string][]string), Failpoints: []string{"save"}, Clients: roles != ""}
	for _, kind := range kinds {
		if kind != fault.Action { // a space names its actions
			s.Kinds[kind] = s.Nodes
		}
	}
	return s
}

// inTurn gives consecutive numbers each theme in turn.
func inTurn(n uint64) uint64 { return Themes[n%uint64(len(Themes))].Seed(n) }

func TestDrawnStepsAreValid(t *testing.T) {
	faults := slices.DeleteFunc(Kinds(), func(kind string) bool { return kind == fault.Action })
	all := append(faults, fault.DiskReorder)
	spaces := []Space{
		spaceOf("node-1 node-2 node-3", "leader", all...),
		spaceOf("node-1 node-2 node-3", "", all...),
		spaceOf("db-1 db-2 db-3 db-4 db-5 api-1", "leader coordinator", all...),
		spaceOf("node-1", "", fault.Kill, fault.Pause, fault.PowerOff),
		spaceOf("node-1", "", fault.Kill, fault.Preempt),
	}
	for _, kind := range faults {
		spaces = append(spaces, spaceOf("node-1 node-2 node-3", "leader", kind))
	}
	for _, space := range []Space{spaces[0], spaces[3], spaceOf("node-1 node-2", "leader", fault.Preempt), spaceOf("node-1", "")} {
		space.Actions = []string{"compact"}
		spaces = append(spaces, space)
	}
	service := spaceOf("api-1 api-2", "", fault.Kill, fault.Pause, fault.Sever, fault.Reset)
	service.Groups, service.Replies, service.Lease = true, true, MaxLease
	simulated := spaces[1]
	simulated.Virtual, simulated.Lease = true, MaxVirtualLease
	for _, space := range append(spaces, service, simulated) {
		drawn := make(map[string]bool)
		for seed := range uint64(24*len(space.Kinds) + len(space.Actions)) {
			seed = inTurn(seed)
			steps := Draw(seed, space)
			if len(steps) == 0 || len(steps) > 60 || !reflect.DeepEqual(steps, Draw(seed, space)) {
				t.Fatalf("seed %d: got %v, want the same 1 to 60 steps each time", seed, steps)
			}
			for _, s := range steps {
				drawn[s.Kind], drawn[fault.DiskReorder] = true, drawn[fault.DiskReorder] || s.Reorder
				var decoded Step
				text, _ := json.Marshal(s)
				if err := json.Unmarshal(text, &decoded); err != nil || !reflect.DeepEqual(s, decoded) {
					t.Fatalf("%s is decoded as %v (%v)", text, decoded, err)
				}
				if len(space.Nodes) == 1 && strings.Contains(s.String(), "node after") {
					t.Fatalf("seed %d: %v, in a cluster of one", seed, s)
				}
				for ; ; s = s.Simpler()[0] { // which must come to an end
					for _, s := range append(s.Simpler(), s) {
						if err := s.Validate(); err != nil || space.Fits(s) != nil {
							t.Fatalf("seed %d: %v: %v, %v", seed, s, err, space.Fits(s))
						}
					}
					if s.Simpler() == nil {
						break
					}
				}
			}
		}
		if drawn[fault.Action] != (space.Actions != nil) {
			t.Errorf("of the actions %v, one was drawn: %v", space.Actions, drawn[fault.Action])
		}
		for _, kind := range all {
			if drawn[kind] != (space.Kinds[kind] != nil) {
				t.Errorf("of %d kinds on %v, %s was drawn: %v", len(space.Kinds), space.Nodes, kind, drawn[kind])
			}
		}
	}
}

func TestDamageSparesAMajority(t *testing.T) {
	space := spaceOf("db-1 db-2 db-3 db-4 db-5 api-1", "leader", Kinds()...)
	damaging := 0
	for seed := range uint64(300) {
		steps := Draw(seed, space)
		if !slices.ContainsFunc(steps, func(s Step) bool { return Harms(s.Kind) }) {
			continue
		}
		damaging++
		targets := make(map[Target]bool)
		for _, s := range steps {
			for _, target := range s.Nodes {
				if targets[target] = true; !strings.HasPrefix(string(target), "db-") || len(targets) > 2 {
					t.Fatalf("seed %d: %v", seed, steps)
				}
			}
		}
	}
	if damaging == 0 {
		t.Error("no trial has damage")
	}
}

func TestResolve(t *testing.T) {
	c := Cluster{Nodes: []string{"db-1", "db-2", "db-3", "api-1"}, Roles: []string{"leader", "vacant"}}
	holder := func(role string, former bool) string {
		if role == "vacant" {
			return ""
		}
		return map[bool]string{false: "db-3", true: "db-2"}[former]
	}
	for target, want := range map[Target]string{
		"all": "db-1 db-2 db-3 api-1", "db-2": "db-2", "leader": "db-3", "leader+1": "db-1", "api-1+1": "api-1",
		"former leader": "db-2", "not leader": "db-1 db-2 api-1", "not former leader+1": "db-1 db-2 api-1", "vacant": "", "not vacant": "",
	} {
		if got := strings.Join(c.Resolve([]Target{target}, holder), " "); got != want {
			t.Errorf("%s is %q, want %q", target, got, want)
		}
	}
}

func TestBadSteps(t *testing.T) {
	c := Cluster{Nodes: []string{"node-1", "node-2"}, Roles: []string{"leader"}}
	for text, want := range map[string]string{
		`{"kind":"heal","nodes":["all"]}`:                         `cannot be of kind "heal"`,
		`{"kind":"kill"}`:                                         "no targets",
		`{"kind":"cut","nodes":["all"]}`:                          `add "peers"`,
		`{"kind":"kill","nodes":["all"],"both":true}`:             `remove "peers"`,
		`{"kind":"kill","nodes":["all"],"reorder":true}`:          `remove "reorder"`,
		`{"kind":"kill","nodes":["all"],"for":"-1s"}`:             "from 0s",
		`{"kind":"kill","nodes":["all"],"for":"soon"}`:            "not a duration",
		`{"kind":"kill","nodes":["not all"]}`:                     "not a target",
		`{"kind":"kill-at","nodes":["all"]}`:                      "counted from 1",
		`{"kind":"delay","nodes":["all"],"peers":["all"]}`:        "does nothing",
		`{"kind":"kill","nodes":["node-3"]}`:                      `no node or role "node-3"`,
		`{"kind":"kill","nodes":["former node-1"]}`:               "no node or role",
		`{"kind":"kill","nodes":["all"],"until":{"new":"chief"}}`: `no role "chief"`,

		`{"kind":"wait","nodes":["all"]}`:                                                    "only lets time pass",
		`{"kind":"lost-message","nodes":["all"]}`:                                            "no message is selected",
		`{"kind":"late-message","nodes":["all"],"args":{"message":"*"}}`:                     "would not be late",
		`{"kind":"late-message","nodes":["all"],"args":{"message":"*","delay":31000000000}}`: "from 0s to 30s",
	} {
		var s Step
		err := json.Unmarshal([]byte(text), &s)
		if err == nil {
			err = s.Validate()
		}
		if err == nil {
			err = c.Fits(s)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestStepsNameNodesPlainly(t *testing.T) {
	c := Cluster{Nodes: []string{"node-1", "node-2", "node-3"}}
	if got := c.Plain(Step{Nodes: []Target{"node-2+2", "leader+1"}}).Nodes; !slices.Equal(got, []Target{"node-1", "leader+1"}) {
		t.Errorf("got %q", got)
	}
	space := Space{Cluster: c, Actions: []string{"compact"}, Kinds: map[string][]string{"kill": c.Nodes, "cut": c.Nodes, "pause": c.Nodes, "preempt": c.Nodes}}
	for seed := range uint64(200) {
		for _, s := range Draw(inTurn(seed), space) {
			if strings.Contains(s.String(), "node after") {
				t.Fatalf("seed %d: %v", seed, s)
			}
		}
	}
}

func TestOutagesOutlastTheLease(t *testing.T) {
	space, long := spaceOf("api-1 api-2", "", fault.Kill, fault.Pause, fault.Delay), 0
	space.Lease = 8 * time.Second
	for seed := range uint64(100) {
		if slices.ContainsFunc(Draw(seed, space), func(s Step) bool { return TakesAway(s.Kind) && s.For > Duration(space.Lease) }) {
			long++
		}
	}
	if long < 35 || long > 65 {
		t.Errorf("%d of 100 trials outlast the lease, want about half", long)
	}
}

func TestRareSituationsAreDrawn(t *testing.T) {
	space := spaceOf("node-1 node-2 node-3", "leader", fault.Kill, fault.KillAt, fault.Sever, fault.Cut, fault.Delay, fault.DiskSlow)
	space.Actions = []string{"compact"}
	var steps []Step
	for seed := range uint64(100 * len(Themes)) {
		steps = append(steps, Draw(inTurn(seed), space)...)
	}
	for name, is := range map[string]func(s, next Step) bool{
		"a stalled disk":       func(s, _ Step) bool { return s.Kind == fault.DiskSlow && s.Args.Delay > time.Duration(s.For) },
		"a long lag":           func(s, _ Step) bool { return s.Until.Answers > 5000 },
		"a very late message":  func(s, _ Step) bool { return s.Kind == fault.Delay && s.Args.Delay > time.Second },
		"a crash in an action": func(s, next Step) bool { return s.Aim == point.Maintaining && isAction(next) && next.With },
		"an action that retries": func(s, next Step) bool {
			return s.Kind == fault.Cut && next.Rounds == 3 && slices.Equal(s.Nodes, next.Nodes)
		},
	} {
		drawn := false
		for i := range steps[1:] {
			drawn = drawn || is(steps[i], steps[i+1])
		}
		if !drawn {
			t.Errorf("%s is never drawn", name)
		}
	}
}

func TestLengthsInTrialsOfMessages(t *testing.T) {
	space := spaceOf("a-1 a-2 b-1", "", fault.Kill, fault.Cut, fault.LateMessage, fault.LostMessage)
	space.Virtual = true
	decades := make(map[int]bool)
	for seed := range uint64(100) {
		for _, s := range Draw(Messages.Seed(seed), space) {
			outage := time.Duration(s.For)
			if s.Args.Window > 0 {
				outage = s.Args.Window + s.Args.Delay + s.Args.Jitter
			}
			if outage > 12*time.Second {
				t.Fatalf("too long without a lease: %v", s)
			}
			if s.Kind == fault.LateMessage {
				decades[int(math.Log10(float64(s.Args.Delay.Milliseconds())))] = true
			}
		}
	}
	if !decades[1] || !decades[2] || !decades[3] || !decades[4] {
		t.Errorf("the delays have the powers %v of 10 ms, want 1 to 4", decades)
	}

	space.Lease = time.Hour
	long := make(map[string]bool)
	for seed := range uint64(100) {
		for _, s := range Draw(Messages.Seed(seed), space) {
			long[s.Kind] = long[s.Kind] || s.For > Duration(space.Lease)
		}
	}
	if !long[fault.Kill] || !long[fault.Cut] || !long[Wait] {
		t.Errorf("the kinds that outlast the lease: %v", long)
	}
}

func TestMessagesOfARecoveryHaveACause(t *testing.T) {
	space := spaceOf("a-1 a-2 b-1", "", fault.Kill, fault.LateMessage)
	space.Virtual, space.Lease = true, 2*time.Second
	recoveries := 0
	for seed := range uint64(20) {
		steps := Draw(Messages.Seed(seed), space)
		for i, s := range steps {
			if s.Aim != point.Recovering {
				continue
			}
			recoveries++
			if cause := steps[max(i-1, 0)]; !s.With || cause.Kind != fault.Kill || cause.For <= Duration(space.Lease) {
				t.Fatalf("seed %d: %v follows %v", seed, s, cause)
			}
		}
	}
	if recoveries == 0 {
		t.Error("no step waits for the messages of a recovery")
	}
}

func TestSlowNetworkCoversItsWave(t *testing.T) {
	space := spaceOf("node-1 node-2 node-3", "leader", fault.Kill, fault.Cut, fault.Delay)
	space.Virtual, space.Lease = true, time.Second
	for seed := range uint64(50) {
		var now, slowUntil Duration
		steps := Draw([]*Theme{Storm, mixedStorm}[seed%2].Seed(seed), space)
		for i, s := range steps {
			if i == 0 || s.Healed {
				if s.Kind != fault.Delay || !slices.Contains(s.Nodes, All) || s.Args.Delay > maxBeat/5 {
					t.Fatalf("seed %d: a wave begins with %v", seed, s)
				}
				now, slowUntil = 0, s.For
			} else if now += s.After; now+s.For > slowUntil {
				t.Fatalf("seed %d: step %d outlasts the slow network: %v", seed, i+1, steps)
			}
		}
		if len(steps) <= stormFaults {
			t.Errorf("seed %d: a storm of %d steps", seed, len(steps))
		}
	}
}

func TestEachThemeKeepsToTheKindsOfItsSpace(t *testing.T) {
	for _, kind := range slices.DeleteFunc(Kinds(), func(kind string) bool { return kind == fault.Action }) {
		space := spaceOf("node-1 node-2 node-3", "leader", kind)
		space.Virtual, space.Lease = true, time.Second
		for seed := range uint64(5 * len(Themes)) {
			steps := Draw(inTurn(seed), space)
			isForeign := func(s Step) bool { return s.Kind != kind && s.Kind != Wait }
			if steps == nil || slices.ContainsFunc(steps, isForeign) {
				t.Fatalf("with only %s, seed %d: %v", kind, inTurn(seed), steps)
			}
		}
	}
}

func TestSeedsNameTheirThemes(t *testing.T) {
	space := spaceOf("node-1 node-2 node-3", "leader", Kinds()...)
	space.Virtual = true
	for _, theme := range Themes {
		space.DefaultSites = theme == defaultRaces
		seed := theme.Seed(1<<themeShift - 1)
		if got := ThemeOf(seed, space); got != theme || IsLean(seed) != theme.lean || seed >= 1<<53 {
			t.Errorf("the seed %d of %s has the theme %s, and is lean: %v", seed, theme.Name, got.Name, IsLean(seed))
		}
	}
	const releasedMessages = 1 << 50 // saved plans have such seeds, and were found with the usual clients
	if IsLean(releasedMessages|1) || IsLean(math.MaxUint64) {
		t.Error("a seed that no search has drawn is lean")
	}
}

func TestEpisodesKeepMostOfTheTimeWithElections(t *testing.T) {
	space := spaceOf("node-1 node-2 node-3", "leader", fault.Kill, fault.KillAt, fault.LateMessage)
	space.Virtual = true
	for _, space.Groups = range []bool{false, true} {
		episodes := Ordinary.Share(space) + intricate.Share(space) + tour.Share(space)
		others := Storm.Share(space) + mixedStorm.Share(space) + Messages.Share(space)
		if episodes > others == space.Groups {
			t.Errorf("with groups (%v), episodes have %v, and the others %v", space.Groups, episodes, others)
		}
	}
}

func TestStormsBreakNoLinkFromANodeToItself(t *testing.T) {
	space := spaceOf("node-1 node-2 node-3", "", fault.Cut, fault.Delay)
	space.Virtual = true
	for seed := range uint64(20) {
		for _, s := range Draw(Storm.Seed(seed), space) {
			if s.Nodes[0] != All && slices.Equal(s.Nodes, s.Peers) {
				t.Fatalf("seed %d: %v", seed, s)
			}
		}
	}
}

func TestWhichTrialsWaitForRareCode(t *testing.T) {
	space := spaceOf("a b c", "", fault.Kill, fault.PowerOffAt, fault.DiskReorder, fault.FlipBits)
	space.Virtual = true
	tried := make(point.Table)
	tried.Pass(point.Anywhere, fault.PowerOffAt, "write wal, in kv.renew #2")
	tried.Count(point.Anywhere, fault.PowerOffAt, "write wal, in kv.put #1")
	count := func(seedOf func(uint64) uint64) (n int) {
		for seed := range uint64(100) {
			s, ok := RareCrash(seedOf(seed), space, tried)
			if !ok {
				continue
			}
			n++
			const want = `at any time: power off all nodes at the 1st "write wal, in kv.renew #2", for `
			if err := s.Validate(); err != nil || !strings.HasPrefix(s.String(), want) {
				t.Errorf("%v: %v", s, err)
			}
		}
		return n
	}
	if n := count(Storm.Seed); n < 35 || n > 65 {
		t.Errorf("%d of 100 storms wait, want about half", n)
	}
	if n := count(damage.Seed); n > 0 {
		t.Errorf("%d trials with damage may crash the nodes that they have to spare", n)
	}
	if n := count(func(seed uint64) uint64 { return seed }); n > 0 {
		t.Errorf("%d trials of a plain go test have changed", n)
	}
	tried = make(point.Table)
	tried.Pass(point.Anywhere, fault.PowerOffAt, "sync wal")
	tried.Count(point.Anywhere, fault.PowerOffAt, "write wal")
	if n := count(Storm.Seed); n > 0 {
		t.Errorf("%d storms wait for points that name no code", n)
	}
}
