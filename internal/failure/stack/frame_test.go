package stack

import "testing"

func TestShortName(t *testing.T) {
	for symbol, want := range map[string]string{
		"main.f":                                     "main.f",
		"example.com/a/kv.(*DB).Put.func1":           "kv.(*DB).Put.func1",
		"example.com/kv.get[...]":                    "kv.get[...]",
		"example.com/kv.get[example.com/a/b.T]":      "kv.get[b.T]",
		"example.com/kv.get[[]*a/b.T,map[a/c.K]int]": "kv.get[[]*b.T,map[c.K]int]",
	} {
		if got := ShortName(symbol); got != want {
			t.Errorf("ShortName(%q) = %q, want %q", symbol, got, want)
		}
	}
}
