package scope

import (
	"testing"
	"testing/synctest"
)

func TestParentsAreThoseOfPackageTesting(t *testing.T) {
	type wrapper struct{ testing.TB }
	type suite struct {
		*Counter
		wrapper
	}
	var key Key[string]
	top := t.Name()
	key.Set(Of(t), "top")
	defer key.Delete(Of(t))
	expect := func(t *testing.T, want string, depth int) {
		t.Helper()
		for _, tb := range []testing.TB{t, wrapper{t}, &suite{new(Counter), wrapper{&wrapper{t}}}} {
			for _, s := range []*Scope{Of(tb), Identify(tb).Scope} {
				if got := key.Inherited(s); got != want || s.Depth() != depth || s.IsWithin(top+"/orders") != (want == "orders") {
					t.Errorf("a %T inherits %q at depth %d, want %q at depth %d", tb, got, s.Depth(), want, depth)
				}
			}
		}
		if got := key.Inherited(Of(named{t, t.Name() + "/step"})); got != want {
			t.Errorf("a wrapper with a longer name inherits %q, want %q", got, want)
		}
	}
	t.Run("orders", func(t *testing.T) {
		key.Set(Of(t), "orders") // it stays, as that of a parallel test does
		t.Run("nested", func(t *testing.T) { expect(t, "orders", 3) })
		t.Run("a/b", func(t *testing.T) { expect(t, "orders", 3) })
	})
	defer key.Delete(Named(top + "/orders"))
	t.Run("orders/crash", func(t *testing.T) {
		expect(t, "top", 2)
		t.Run("nested", func(t *testing.T) { expect(t, "top", 3) })
		synctest.Test(t, func(t *testing.T) { expect(t, "top", 2) })
	})
}

func TestWrappersWithoutATest(t *testing.T) {
	type wrapper struct{ testing.TB }
	cycle := new(wrapper)
	cycle.TB = cycle
	for _, tb := range []testing.TB{wrapper{}, named{}, cycle} {
		if got := treeOf(tb); len(got) > 0 {
			t.Errorf("a %T has the parents %v", tb, got)
		}
	}
}
