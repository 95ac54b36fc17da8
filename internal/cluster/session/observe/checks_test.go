package observe

import (
	"errors"
	"testing"
	"time"
)

// A failure on a starved machine must not be forgotten because the check holds after the heal.
func TestOnlyItsOwnSetClearsADoubt(t *testing.T) {
	began := time.Unix(0, 0)
	minority := settled{members: []int{0}, since: began}
	for name, test := range map[string]struct {
		set       settled
		isCleared bool
	}{
		"the same set":               {minority, true},
		"the healed cluster":         {settled{members: []int{0, 1}, since: began.Add(time.Second)}, false},
		"its members, after a fault": {settled{members: []int{0}, since: began.Add(time.Second)}, false},
	} {
		c := &check{within: time.Second, holds: func(map[int]any) error { return nil }, doubts: 1, doubt: errors.New("it fails"), doubted: minority}
		r := round{began: began.Add(time.Minute), states: map[int]any{0: 0, 1: 0}}
		if v := new(Observer).converge(c, r, []settled{test.set}, make([]lane, 2)); v != nil || !c.ranAt.Equal(r.began) {
			t.Errorf("%s: the check has not held: %+v", name, v)
		}
		if isCleared := c.doubt == nil; isCleared != test.isCleared {
			t.Errorf("%s: the doubt is cleared: %v, want %v", name, isCleared, test.isCleared)
		}
	}
}
