package point

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestPattern(t *testing.T) {
	for path, want := range map[string]string{
		"wal/0000000a-00000001.wal": "wal/*-*.wal", "db": "db", "Data": "Data", "MANIFEST-000004": "MANIFEST-*", "a[x]": "a?x]",
		"index-0f8fad5b-d9cb-469f-aacc-70867728950e.db": "index-*.db", "tmp/deadbeefcafe": "tmp/*", "01ARZ3NDEKTSV4RRFFQ69G5FAV/chunks": "*/chunks",
		"x7k2pqzw.tmp": "*.tmp", "log1": "log*",
		"S-KfELDcz7/tav.idx": "S-*/tav.idx", "S-bL8hh3kb/tav.idx": "S-*/tav.idx",
	} {
		if got := Pattern(path); got != want {
			t.Errorf("%s has the pattern %s, want %s", path, got, want)
		}
	}
}

func TestNames(t *testing.T) {
	var n Namer
	for _, test := range [][4]string{
		{"sync", ".", "", "sync ."},
		{"create", "snap/7.tmp", "", "create snap/*.tmp"},
		{"write", "wal", "", "write wal"},
		{"write", "snap/7.tmp", "", "write snap/*.tmp, after create"},
		{"write", "wal", "", "write wal, after write"},
		{"rename", "snap/7.tmp", "snap/7", "rename snap/*.tmp, after write"},
		{"create", "snap/8.tmp", "", "create snap/*.tmp"},
		{"sync", "snap", "", "sync snap, after rename snap/*"},
		{"sync", "snap", "", "sync snap, after rename snap/*"},
		{"remove", "snap/7", "", "remove snap/*"},
		{"sync", "snap", "", "sync snap, after remove snap/*"},
	} {
		got := n.Name(test[0], test[1], test[2])
		if got != test[3] || File(got) != Pattern(test[1]) {
			t.Errorf("%q is named %q, of the file %q", test, got, File(got))
		}
	}
}

// A trigger fires at the first of its points that is passed, so a frequent point must not starve the other points.
func TestPickCoversAll(t *testing.T) {
	r, table := rand.New(rand.NewPCG(1, 2)), make(Table)
	sequence := strings.Fields("a b c d e f g h i j k l")
	table.Pass(Anywhere, "kill-at", sequence...)
	table.Pass(Anywhere, "kill-at", "rare")
	for range 3 * len(sequence) {
		picked := table.Pick(r, Working, "kill-at", append(sequence, "rare"))
		if i := slices.IndexFunc(sequence, func(p string) bool { return slices.Contains(picked, p) }); i >= 0 {
			table.Count(Anywhere, "kill-at", sequence[i])
			picked = sequence[i : i+1]
		}
		table.Count(Working, "kill-at", picked...)
	}
	for _, p := range sequence {
		if n := table[Anywhere]["kill-at"][p]; n < 1 || n > 4 {
			t.Errorf("%s was hit %d times, want about 3", p, n)
		}
	}
}

const (
	ordinary = "write journal, after sync, in kv.commit #1, called by kv.tick #1"
	renewal  = "write journal, after sync, in kv.commit #1, called by kv.renew #2, called by kv.tick #1"
)

func TestCoder(t *testing.T) {
	write, once := Frame{Function: "os.(*File).Write"}, Frame{Function: "sync.(*Once).Do"}
	at := func(function string, line int) Frame { return Frame{"example.com/kv." + function, line, true} }
	var c Coder
	for _, test := range []struct {
		stack []Frame
		want  string
	}{
		{[]Frame{write, once}, ""},
		{[]Frame{write, at("commit", 5), once, at("tick", 20)}, ", in kv.commit #1, called by kv.tick #1"},
		{[]Frame{write, at("commit", 5), at("renew", 31)}, ", in kv.commit #1, called by kv.renew #1"},
		{[]Frame{write, at("commit", 5), at("renew", 32)}, ", in kv.commit #1, called by kv.renew #2"},
		{[]Frame{write, at("commit", 5), at("renew", 31)}, ", in kv.commit #1, called by kv.renew #1"},
		{[]Frame{write, at("renew", 33)}, ", in kv.renew #1"}, // a call of another function moves no number
		{[]Frame{write, at("spill", 40), at("spill", 41), at("spill", 41), at("tick", 21)}, ", in kv.spill #1, called by kv.tick #1"},
	} {
		got := c.Code(test.stack)
		if got != test.want || File("write wal"+got) != "wal" {
			t.Errorf("%v: got %q, of the file %q; want %q", test.stack, got, File("write wal"+got), test.want)
		}
	}
}

func TestSelects(t *testing.T) {
	const onARealDisk, noPoint = "write journal, after sync", ""
	reached := []string{ordinary, renewal, onARealDisk, noPoint}
	var memo Memo
	for points, want := range map[string][]string{
		"write journal, after sync":   {ordinary, renewal, onARealDisk}, // as earlier releases have saved it
		"write journal":               nil,
		renewal:                       {renewal, onARealDisk},
		ordinary:                      {ordinary, onARealDisk},
		"sync journal" + Or + renewal: {renewal, onARealDisk},
		"write journal, after sync, in kv.renew #2": {renewal, onARealDisk},
		"write journal, after sync, in kv.renew #1": {onARealDisk},
		"write journal, after sync, in kv.ren":      {onARealDisk},
		"sync journal, in kv.renew #2":              nil,
		"in kv.renew":                               {renewal, onARealDisk},
	} {
		for i, selects := range []func(points, reached string) bool{Selects, memo.Selects, memo.Selects} {
			got := slices.DeleteFunc(slices.Clone(reached), func(p string) bool { return !selects(points, p) })
			if !slices.Equal(got, want) {
				t.Errorf("call %d: %q selects %q, want %q", i, points, got, want)
			}
		}
	}
}

func TestMemoIsBounded(t *testing.T) {
	var memo Memo
	for i := range 2 * Max {
		p := "write " + strconv.Itoa(i)
		if !memo.Selects(p, p) || len(memo.results) > Max {
			t.Fatalf("%q does not select itself, or %d results exceed the limit", p, len(memo.results))
		}
	}
}

func TestSimplerPoints(t *testing.T) {
	const write = "write journal, after sync"
	for points, want := range map[string][]string{
		ordinary:                   {write, write + ", in kv.commit #1", write + ", in kv.tick #1"},
		ordinary + Or + renewal:    {write, ordinary, renewal},
		write + ", in kv.renew #2": {write},
		write:                      nil,
		"in kv.renew":              nil,
	} {
		if got := Simpler(points); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", points, got, want)
		}
	}
}

// Rare code passes its points in a sequence, and a trigger fires at the first of them that it has.
func TestPickRareSharesTheCrashes(t *testing.T) {
	r, table := rand.New(rand.NewPCG(1, 2)), make(Table)
	sequence := strings.Fields("a b c d")
	table.Pass(Anywhere, "kill-at", "common", "never again", "a", "b", "c", "d")
	if picked := table.PickRare(r, "kill-at"); picked != nil {
		t.Errorf("before any crash, %q count as rare", picked)
	}
	table.Count(Anywhere, "kill-at", slices.Repeat([]string{"common"}, 100)...)
	for range 40 {
		picked := table.PickRare(r, "kill-at")
		if slices.Contains(picked, "common") {
			t.Fatalf("%q count as rare", picked)
		}
		if i := slices.IndexFunc(sequence, func(p string) bool { return slices.Contains(picked, p) }); i >= 0 {
			table.Count(Anywhere, "kill-at", sequence[i])
		}
	}
	for _, p := range sequence {
		if n := table[Anywhere]["kill-at"][p]; n < 4 {
			t.Errorf("%s has had %d of 40 crashes", p, n)
		}
	}
}
