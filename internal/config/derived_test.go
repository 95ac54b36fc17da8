package config

import (
	"maps"
	"strings"
	"testing"
)

func TestDerivedPorts(t *testing.T) {
	const file = "[program.p]\ncommand = ['p']\nports = ['a-1', 'b', 'c']\nderived_ports = "
	got := mustLoad(t, file+`{ b = "a-1 + 10000", c = "a-1-2" }`).Programs["p"].DerivedPorts
	if want := (map[string]DerivedPort{"b": {"a-1", 10000}, "c": {"a-1", -2}}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for table, want := range map[string]string{
		`["b"]`:                          "must be a table",
		`{ b = 1 }`:                      "another port and an offset",
		`{ b = "c + 0" }`:                "another port and an offset",
		`{ b = "c + 70000" }`:            "another port and an offset",
		`{ b = "x + 1" }`:                "ports has a-1, b, c",
		`{ x = "b + 1" }`:                "ports has a-1, b, c",
		`{ b = "c + 1", c = "a-1 + 1" }`: "derived itself",
		`{ b = "a-1+1", c = "a-1 + 1" }`: "the same number",
	} {
		if got := strings.Join(messages(t, file+table), "\n"); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", table, got, want)
		}
	}
}
