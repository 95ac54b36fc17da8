package quota

import (
	"strings"
	"testing"
	"time"
)

func TestNamesOfFiles(t *testing.T) {
	want := record{id: 1, pid: 11, tests: 5, kept: 3, spare: 2, wants: 4, ticket: most}
	if got, ok := parse(want.file()); !ok || got != want {
		t.Errorf("%s: %+v, %v", want.file(), got, ok)
	}
	for _, name := range []string{
		"", "-", "------", "lock", "table", "p0000000000000001", "1-2-3-4-5-6", "1-2-3-4-5-6-7-8", "1-2-3-4-5-6-x",
		"1-2-3-4-5-6-+7", "1-2-3-4-5-6-07", "1-2-3-4-5-6-16777216", "1-2-3-4-5-6-99999999999999999999", "1-2-3-4-5--6",
	} {
		if r, ok := parse(name); ok {
			t.Errorf("%q: %+v", name, r)
		}
	}
}

func TestJudge(t *testing.T) {
	room := func(n int) func() int { return func() int { return n } }
	a := func(tests, spare int) record { return record{id: 1, tests: tests, spare: spare} }
	waits := func(n, wants int, ticket int) record { return record{id: n, wants: wants, ticket: ticket} }
	for _, test := range []struct {
		name    string
		records []record
		ask     ask
		want    verdict
	}{
		{"nobody else", nil, ask{nodes: 5}, verdict{granted: true}},
		{"as much as there is", []record{a(5, 0)}, ask{nodes: 5}, verdict{granted: true}},
		{"one too many", []record{a(6, 0)}, ask{nodes: 5}, verdict{}},
		{"idle ones are in the way", []record{a(0, 6)}, ask{nodes: 5}, verdict{}},
		{"too large and alone", nil, ask{nodes: 64}, verdict{granted: true}},
		{"too large and not alone", []record{a(1, 0)}, ask{nodes: 64}, verdict{}},
		{"too large beside what stays", []record{{id: 1, kept: 3}}, ask{nodes: 8}, verdict{granted: true}},
		{"what stays is counted", []record{{id: 1, kept: 3}, {id: 2, tests: 1}}, ask{nodes: 7}, verdict{}},
		{"its own tests are waited for", []record{{id: 9, tests: 6}}, ask{nodes: 5}, verdict{}},
		{"its own idle clusters go first", []record{{id: 9, spare: 6}}, ask{nodes: 5, yields: true}, verdict{}},
		{"holding", []record{a(10, 0)}, ask{nodes: 5, holding: true}, verdict{granted: true, over: 5}},
		{"holding, with some room", []record{a(8, 0)}, ask{nodes: 5, holding: true}, verdict{granted: true, over: 3}},
		{"holding, with room", []record{a(1, 0)}, ask{nodes: 5, holding: true}, verdict{granted: true}},
		{"holding, and others wait", []record{a(1, 0), waits(2, 9, 3)}, ask{nodes: 5, holding: true}, verdict{granted: true}},
		{"behind another", []record{a(1, 0), waits(2, 10, 3)}, ask{nodes: 1, ticket: 4}, verdict{before: 1}},
		{"before another", []record{a(1, 0), waits(2, 10, 5)}, ask{nodes: 1, ticket: 4}, verdict{granted: true}},
		{"no memory", []record{a(1, 0)}, ask{nodes: 5, room: room(4)}, verdict{}},
		{"memory enough", []record{a(1, 0)}, ask{nodes: 5, room: room(5)}, verdict{granted: true}},
		{"no memory, but nobody to wait for", nil, ask{nodes: 5, room: room(0)}, verdict{granted: true}},
	} {
		test.ask.id, test.ask.total = 9, 10
		if test.ask.ticket == 0 {
			test.ask.ticket = 9
		}
		if got := table(test.records).judge(test.ask); got != test.want {
			t.Errorf("%s: %+v, want %+v", test.name, got, test.want)
		}
	}
}

func TestHolders(t *testing.T) {
	users := []User{
		{Name: "dist up", PID: 13, Test: "etcd", Kept: 3, Since: time.UnixMilli(500)},
		{Name: "example.com/a", PID: 11, Test: "TestA", Nodes: 5, Spare: 2, Since: time.UnixMilli(1000)},
		{Name: "example.com/b", PID: 12, Spare: 1},
	}
	got := strings.Join(holders(users, 1, time.UnixMilli(3500)), "\n")
	want := `etcd of dist up (pid 13) has held 3 nodes for 3s
TestA of example.com/a (pid 11) has held 5 nodes for 2.5s, and 2 spare
example.com/b (pid 12) has 1 spare node
1 other process asked earlier`
	if got != want {
		t.Errorf("%s", got)
	}
}
