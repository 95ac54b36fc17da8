package sim

import "testing"

func TestSelection(t *testing.T) {
	for s, want := range map[Selection]bool{
		{}:                                 true,
		{Run: "Kill"}:                      true,
		{Run: "Other|Kill/leader"}:         true,
		{Run: "Other/Kill"}:                false,
		{Skip: "Kill/leader"}:              true,
		{Run: "Kill", Skip: "Other|Kill$"}: false,
	} {
		if got := s.Selects("TestKill"); got != want {
			t.Errorf("%+v: got %t", s, got)
		}
	}
}
