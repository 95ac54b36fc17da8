package source

import (
	"errors"
	"testing"
)

func stub(id string, _ []error) error {
	// TODO: compare the balance.

	return nil
}

func compares(id string, calls []error) error {
	if len(calls) > 1 {
		return errors.New(id)
	}
	return nil
}

func TestOnlyReturnsNil(t *testing.T) {
	oneLine := func(string, []error) error { return nil }
	asserts := func(id string, _ []error) error {
		t.Log(id)
		return nil
	}
	beside, sound := func(string, []error) error { return nil }, func(_ string, calls []error) error { return calls[0] }
	for i, test := range []struct {
		f    func(string, []error) error
		want bool
	}{{stub, true}, {oneLine, true}, {compares, false}, {asserts, false}, {beside, false}, {sound, false}, {nil, false}} {
		if got := OnlyReturnsNil(test.f); got != test.want {
			t.Errorf("function %d: got %t", i, got)
		}
	}
}
