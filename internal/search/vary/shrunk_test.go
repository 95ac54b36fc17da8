package vary

import (
	"reflect"
	"testing"
	"time"
)

// Users keep replay commands, so this text has to mean the same for ever.
func TestTextOfShrunk(t *testing.T) {
	const text = "3,short-read:2,1z141z3:4:8,z:1:62.5us"
	want := NewShrunk(3, Odds{ShortRead: 2, Yield: 9}, []Single{{Site: 1<<32 - 1, Offer: 4, Turns: 8}, {Site: 35, Offer: 1, Pause: 62500 * time.Nanosecond}})
	if got, err := ParseShrunk(text); err != nil || !reflect.DeepEqual(&got, want) || want.String() != text {
		t.Errorf("got %+v, %v and %q; want %+v", got, err, want, *want)
	}
	for _, bad := range []string{"", "x", "0,", "0,z", "0,unknown:2", "0,short-read:0", "0,z:0:1", "0,z:1:0", "0,z:1:-1", "0,z:1:2h", "0,z:1:1:1", "0,zzzzzzzz:1:1"} {
		if got, err := ParseShrunk(bad); err == nil {
			t.Errorf("%q is taken for %+v", bad, got)
		}
	}
}
