package faultplan

import (
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
)

func TestNoKindTakesNameFromActions(t *testing.T) {
	const released = 0xbe13a038 // the checksum of the names that release d7a71d89 refused
	if sum := crc32.ChecksumIEEE([]byte(strings.Join(reservedNames, " "))); sum != released {
		t.Errorf("the reserved names have changed (%#x): users may have an action with any other name", sum)
	}
	kinds := []string{Wait}
	for _, k := range fault.Kinds {
		kinds = append(kinds, k.Name)
	}
	for _, kind := range kinds {
		if err := CheckAction(kind); (err != nil) != slices.Contains(reservedNames, kind) {
			t.Errorf("CheckAction(%q) = %v, but exactly the reserved names are refused", kind, err)
		}
		key := Step{Kind: fault.Action, Action: kind}.Name()
		if slices.Contains(kinds, key) || CheckAction(key) == nil {
			t.Errorf("the action %q is counted as %q, which is also the name of a kind or of another action", kind, key)
		}
	}
}
