package observe

import (
	"fmt"
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// newScene returns three observed nodes and a database, without a fault.
func newScene() scene {
	s := scene{places: []int{0, 1, 2}, nodes: make([]standing, 4)}
	s.Conditions = fault.Conditions{Disturbed: map[int]bool{}, Impaired: map[fault.Target]bool{}, Blocked: map[fault.Target]bool{}}
	for i := range s.nodes {
		s.nodes[i].isPresent = true
	}
	return s
}

func (s scene) cut(from, to int) {
	s.Impaired[fault.Target{From: from, To: to}], s.Blocked[fault.Target{From: from, To: to}] = true, true
}

func (s scene) separate(a int, others ...int) {
	for _, b := range others {
		s.cut(a, b)
		s.cut(b, a)
	}
}

func TestSettledSets(t *testing.T) {
	const database = 3
	for name, c := range map[string]struct {
		change func(scene)
		want   string
	}{
		"no fault":                     {func(scene) {}, "[[0 1 2]]"},
		"a minority":                   {func(s scene) { s.separate(1, 0, 2) }, "[[0 2] [1]]"},
		"a node is down":               {func(s scene) { s.nodes[0] = standing{isMissed: true} }, "[[1 2]]"},
		"a node is starting":           {func(s scene) { s.nodes[0].isStarting = true }, "[]"},
		"a bridge":                     {func(s scene) { s.separate(0, 2) }, "[]"},
		"a node still hears the rest":  {func(s scene) { s.cut(0, 1); s.cut(0, 2) }, "[]"},
		"a slow link":                  {func(s scene) { s.Impaired[fault.Target{From: 0, To: 1}] = true }, "[]"},
		"a slow disk":                  {func(s scene) { s.Disturbed[2] = true }, "[]"},
		"a slow disk on the far side":  {func(s scene) { s.Disturbed[2] = true; s.separate(2, 0, 1) }, "[[0 1]]"},
		"the test cannot ask a member": {func(s scene) { s.cut(0, fault.Client) }, "[]"},
		"the database is down":         {func(s scene) { s.nodes[database] = standing{isMissed: true} }, "[]"},
		"the database was never up":    {func(s scene) { s.nodes[database] = standing{} }, "[[0 1 2]]"},
		"isolated from everything":     {func(s scene) { s.separate(2, 0, 1, database) }, "[[0 1]]"},
	} {
		s := newScene()
		c.change(s)
		if got := fmt.Sprint(s.settledSets()); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestOnlyItsOwnDisturbanceRestartsTheTimeOfASet(t *testing.T) {
	s, began := newScene(), time.Unix(0, 0)
	s.separate(2, 0, 1)
	sets := s.update(nil, began)
	s.nodes[2].incarnation++
	later := began.Add(time.Minute)
	if sets = s.update(sets, later); sets[0].since != began || sets[1].since != later {
		t.Errorf("after a restart of the isolated node: %+v", sets)
	}
}
