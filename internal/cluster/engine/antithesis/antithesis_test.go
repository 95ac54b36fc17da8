package antithesis

import (
	"fmt"
	"testing"
)

func TestMeaning(t *testing.T) {
	for _, c := range []struct {
		name, kind, file        string
		hit, mustHit, condition bool
		broken, sometimes, held bool
	}{
		{name: "Always, true", kind: "always", file: "a.go", hit: true, mustHit: true, condition: true},
		{name: "Always, false", kind: "always", file: "a.go", hit: true, mustHit: true, broken: true},
		{name: "Always, catalog", kind: "always", file: "a.go", mustHit: true},
		{name: "the SDK's complaint about cgo", kind: "always", hit: true, mustHit: true},
		{name: "AlwaysOrUnreachable, false", kind: "always", file: "a.go", hit: true, broken: true},
		{name: "Unreachable", kind: "reachability", file: "a.go", hit: true, broken: true},
		{name: "Unreachable, catalog", kind: "reachability", file: "a.go"},
		{name: "Reachable", kind: "reachability", file: "a.go", hit: true, mustHit: true, condition: true, sometimes: true, held: true},
		{name: "Reachable, catalog", kind: "reachability", file: "a.go", mustHit: true, condition: true, sometimes: true},
		{name: "Sometimes, false", kind: "sometimes", file: "a.go", hit: true, mustHit: true, sometimes: true},
		{name: "Sometimes, true", kind: "sometimes", file: "a.go", hit: true, mustHit: true, condition: true, sometimes: true, held: true},
	} {
		line := fmt.Sprintf(`{"antithesis_assert":{"assert_type":%q,"hit":%t,"must_hit":%t,"condition":%t,"location":{"file":%q}}}`, c.kind, c.hit, c.mustHit, c.condition, c.file)
		a := parse("\x00\x00" + line[:30] + line)
		if a == nil || parse(line[:30]) != nil || parse(`{"antithesis_sdk":{}}`) != nil {
			t.Fatalf("%s: want an assertion of the whole line, and of no other", c.name)
		}
		sometimes, held := a.Sometimes()
		if a.Broken() != c.broken || sometimes != c.sometimes || sometimes && held != c.held {
			t.Errorf("%s: broken %t, sometimes %t, held %t", c.name, a.Broken(), sometimes, held)
		}
	}
}
