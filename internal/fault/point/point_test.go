package point

import (
	"math/rand/v2"
	"slices"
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
