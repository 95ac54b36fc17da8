package inject

import (
	"errors"
	"fmt"
	"testing"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
)

// TestWithNames checks that errors of the network, which numbers its nodes, show the nodes' names.
func TestWithNames(t *testing.T) {
	info := lease.Info{Nodes: []lease.NodeInfo{{Name: "a-1"}, {Name: "b-1"}, {Name: "b-2"}}}
	l := &links{lease: Lease{Lease: &lease.Lease{Info: info}}}
	err := l.lease.withNames(fmt.Errorf("node-1 reaches node-3, but no node-7: %w", &network.Unsupported{Fault: "this"}))
	if want := "a-1 reaches b-2, but no node-7: "; err.Error()[:len(want)] != want || !errors.As(err, new(*network.Unsupported)) {
		t.Errorf("%v", err)
	}
}

func TestDeliversFIN(t *testing.T) {
	l := Lease{Lease: &lease.Lease{Info: lease.Info{Nodes: []lease.NodeInfo{{Name: "a"}, {Name: "b"}, {Name: "c", In: "a container"}}}}}
	targets := []fault.Target{{From: 0, To: 1}, {From: 1, To: 2}, {From: fault.Client, To: 2}}
	for _, test := range []struct{ backend, kind, want string }{
		{"links", fault.Cut, "[b]"},
		{"namespaces", fault.Sever, "[a b]"},
		{"namespaces", fault.Delay, "[]"},
	} {
		if got := l.deliversFIN(test.backend, fault.Entry{Kind: fault.Lookup(test.kind), Targets: targets}); fmt.Sprint(got) != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
