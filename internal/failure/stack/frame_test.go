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

func TestDisplayName(t *testing.T) {
	for symbol, want := range map[string]string{
		"example.com/a/kv.(*DB).Put":      "kv.(*DB).Put",
		"example.com/kv/v2.(*DB).Put":     "kv/v2.(*DB).Put",
		"example.com/kv/v12.get[a/v3.T]":  "kv/v12.get[v3.T]",
		"example.com/kv/v2/wal.Open":      "wal.Open",
		"example.com/kv/vote.Cast":        "vote.Cast",
		"example.com/nats%2ego.(*C).Dial": "nats.go.(*C).Dial",
		"v2.f":                            "v2.f",
	} {
		if got := DisplayName(symbol); got != want {
			t.Errorf("DisplayName(%q) = %q, want %q", symbol, got, want)
		}
	}
}
