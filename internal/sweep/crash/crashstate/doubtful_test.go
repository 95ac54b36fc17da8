package crashstate

import (
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
)

func TestSubsectorTears(t *testing.T) {
	preallocate := fileop.Op{Kind: fileop.Truncate, File: 2, Size: 8192}
	for name, test := range map[string]struct {
		ops         []fileop.Op
		first, last int // how many bytes of the second write survive; 0: it is not torn
	}{
		"an append":         {[]fileop.Op{write(2, 0, 'a', 11), write(2, 11, 'b', 11)}, 1, 10},
		"aligned":           {[]fileop.Op{write(2, 0, 'a', 8), write(2, 8, 'b', 40)}, 8, 32},
		"preallocated":      {[]fileop.Op{preallocate, write(2, 0, 'a', 11), write(2, 11, 'b', 11)}, 1, 10},
		"whole sectors":     {ops: []fileop.Op{write(2, 0, 'a', 512), write(2, 512, 'b', 1024)}},
		"an overwrite":      {ops: []fileop.Op{write(2, 0, 'a', 99), write(2, 11, 'b', 11)}},
		"a file's first":    {ops: []fileop.Op{write(2, 0, 'b', 11)}},
		"slots of one size": {ops: []fileop.Op{write(2, 0, 'a', 16), write(2, 16, 'b', 16)}},
	} {
		tl := timeline(t, append([]fileop.Op{create(2, "log")}, test.ops...)...)
		var kept []int
		for _, s := range tl.Doubtful(1) {
			n := strings.Count(tl.Tree(s).flat()["log"], "b")
			if lost := tl.Lost(s).Files; len(lost) != 1 || n+int(lost[0].Bytes) != test.first+test.last || n%test.first != 0 {
				t.Errorf("%s: %s, and the loss is %v", name, tl.Tear(s), lost)
			}
			kept = append(kept, n)
		}
		if test.first > 0 && (kept == nil || slices.Min(kept) != test.first || slices.Max(kept) != test.last) {
			t.Errorf("%s: the tears keep %v bytes, want from %d to %d", name, kept, test.first, test.last)
		}
	}
}

// A later sync writes only the blocks that have changed since the failed one.
func TestFailedSync(t *testing.T) {
	sync, failed := fileop.Op{Kind: fileop.Sync, File: 2}, fileop.Op{Kind: fileop.Other, File: 2, Injected: "sync log fails"}
	tl := timeline(t, create(2, "log"), write(2, 0, 'a', 96), sync, write(2, 96, 'b', 5000), failed, write(2, 5096, 'c', 4), sync)
	for m, dropped := range map[Model]string{Kill: "b", Power: "\x00"} {
		want := strings.Repeat("a", 96) + strings.Repeat(dropped, 4000) + strings.Repeat("b", 1000) + "cccc"
		if got := tl.Tree(tl.state(tl.Points()-1, m)).flat()["log"]; got != want {
			t.Errorf("%v leaves %q", m, got)
		}
	}
}

// The next process inherits the dropped blocks, so its sync does not write them either.
func TestRestartAfterFailedSync(t *testing.T) {
	sync, failed := fileop.Op{Kind: fileop.Sync, File: 2}, fileop.Op{Kind: fileop.Other, File: 2, Injected: "sync log fails"}
	data := write(2, 0, 'a', 5000)
	first := timeline(t, create(2, "log"), data, failed)
	for name, test := range map[string]struct {
		write   fileop.Op
		dropped []string
		want    string
	}{
		"append":  {write(2, 5000, 'b', 1), []string{"log"}, strings.Repeat("\x00", 4096) + strings.Repeat("a", 904) + "b"},
		"rewrite": {data, nil, strings.Repeat("a", 5000)},
	} {
		left := append(slices.Clone(snapshot), create(2, "log"), data)
		second, err := replay(left, []fileop.Op{test.write, sync, {Kind: fileop.Ack}}, first.Cache(first.Final()))
		if err != nil {
			t.Fatal(err)
		}
		states := second.AfterAcks(false)
		if len(states) != 1 || second.Tree(states[0]).flat()["log"] != test.want || !slices.Equal(second.Dropped(), test.dropped) {
			t.Errorf("%s: got the states %v, with dropped data in %q", name, states, second.Dropped())
		}
	}
}

func TestHasRealTear(t *testing.T) {
	sync := fileop.Op{Kind: fileop.Sync, File: 2}
	for name, test := range map[string]struct {
		other string // a file that gets a long write
		want  bool
	}{"another file": {"index", false}, "the next segment": {"2.log", true}} {
		tl := timeline(t, create(2, "1.log"), write(2, 0, 'a', 11), sync, write(2, 11, 'b', 11), create(3, test.other), write(3, 0, 'c', 600))
		states := tl.Doubtful(1)
		s := states[slices.IndexFunc(states, func(s State) bool { return s.Model == Subsector })]
		if got := tl.HasRealTear(s); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
