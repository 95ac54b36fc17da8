package network

import (
	"errors"
	"net/netip"
	"testing"
)

func TestDerivedPorts(t *testing.T) {
	modes(t, func(t *testing.T, mode Mode) {
		a, names := open(t, mode, ""), []string{"bus", "client", "below", "next", "other"}
		derived := map[string]DerivedPort{"bus": {"client", 10000}, "below": {"client", -1}, "next": {"client", 1}}
		a.next = lastPort - 5 // too high for the bus
		l, err := a.LeaseDerived(3, names, derived)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Release()
		distinct := make(map[string]bool)
		for node := range 3 {
			port := func(name string) int { return int(netip.MustParseAddrPort(l.Addr(node, name)).Port()) }
			for name, d := range derived {
				if got := port(name); got != port(d.Base)+d.Offset || got < firstPort || got > lastPort {
					t.Errorf("%s is %d, and %s is %d", name, got, d.Base, port(d.Base))
				}
			}
			for _, name := range names {
				distinct[l.Addr(node, name)] = true
			}
		}
		if len(distinct) != 3*len(names) {
			t.Errorf("some ports share an address: %v", distinct)
		}
		if _, err := a.LeaseDerived(1, names, map[string]DerivedPort{"bus": {"client", 30000}}); !errors.Is(err, ErrTooSmall) {
			t.Errorf("an offset beyond the range: %v", err)
		}
		for _, wrong := range []map[string]DerivedPort{{"bus": {"none", 1}}, {"bus": {"bus", 1}}, {"bus": {"client", 0}}} {
			if _, err := a.LeaseDerived(1, names, wrong); err == nil {
				t.Errorf("%v is accepted", wrong)
			}
		}
	})
}
