package procgroup

import (
	"slices"
	"testing"
	"time"
)

func TestMembers(t *testing.T) {
	row := func(pid int, start int64, parent, group int) process {
		return process{identity: identity{pid, start}, parent: parent, group: group}
	}
	dead := row(10, 100, 1, 10)
	dead.zombie = true
	c := claim{leader: identity{10, 100}, strays: map[identity]bool{{50, 150}: true}, until: time.Unix(0, 200)}
	for _, test := range []struct {
		name  string
		table []process
		want  []int
	}{
		{"the leader vouches for late members", []process{row(10, 100, 1, 10), row(11, 900, 1, 10), row(12, 110, 1, 12)}, []int{10, 11}},
		{"so does its zombie", []process{dead, row(11, 900, 1, 10)}, []int{11}},
		{"descendants in other groups, and those groups", []process{row(3, 140, 1, 4), row(4, 130, 11, 4), row(11, 120, 10, 11), row(10, 100, 1, 10)}, []int{3, 4, 11, 10}},
		{"an early member vouches for a late one", []process{row(11, 200, 1, 10), row(12, 900, 1, 10)}, []int{11, 12}},
		{"a recorded stray and its child", []process{row(50, 150, 1, 50), row(51, 900, 50, 51)}, []int{50, 51}},
		{"the leader's id is reused", []process{row(11, 160, 10, 10), row(10, 150, 1, 10)}, nil},
		{"the group's id is reused, and its leader is gone", []process{row(11, 201, 1, 10)}, nil},
		{"a member that is older than the leader", []process{row(11, 99, 1, 10)}, nil},
		{"a stray's id is reused", []process{row(50, 151, 1, 50)}, nil},
	} {
		var got []int
		for _, p := range c.members(test.table) {
			got = append(got, p.pid)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: members %v, want %v", test.name, got, test.want)
		}
	}
}
