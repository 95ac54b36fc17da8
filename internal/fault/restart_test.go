package fault

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

// exiting returns an Injector for the nodes a, b and c, which have exited as exits says.
func exiting(exits ...Exit) *Injector {
	in := newInjector(func(Change) (Result, error) { return Result{Hits: 1}, nil })
	in.cluster.Exit = func(node int) Exit { return exits[node] }
	in.cluster.AwaitExit = func(ctx context.Context, node int) error {
		if exits[node] == NoExit {
			<-ctx.Done()
			return ctx.Err()
		}
		return nil
	}
	return in
}

func TestRestartPolicy(t *testing.T) {
	for _, tt := range []struct {
		name          string
		exit          Exit
		before        string // the kind of an op that has hit the node
		revive, watch bool
	}{
		{"running", NoExit, Kill, false, false},
		{"killed", ExitByOp, Kill, true, false},
		{"ended by a trigger", ExitByFault, "", true, true},
		{"crashed", ExitByCrash, "", true, true},
		{"finished", ExitOfItsOwn, "", false, false},
		{"finished after a pause", ExitOfItsOwn, Pause, false, false},
		{"gave up after a power failure", ExitOfItsOwn, PowerOff, true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			in := exiting(tt.exit, ExitByFault, NoExit)
			if tt.before != "" {
				if _, err := in.Apply(t.Context(), Op{Kind: tt.before, Nodes: []string{"a"}}); err != nil {
					t.Fatal(err)
				}
			}
			var mu sync.Mutex
			var restarted []string
			restart := func(name string) error {
				mu.Lock()
				defer mu.Unlock()
				restarted = append(restarted, name)
				return nil
			}
			check := func(how string, err error, want bool) {
				if err != nil || slices.Contains(restarted, "a") != want || slices.Contains(restarted, "b") {
					t.Errorf("%s: %s restarts %q, %v; want a: %v, and never b", tt.name, how, restarted, err, want)
				}
				restarted = nil
			}
			check("Revive", in.Revive([]string{"a", "c"}, restart), tt.revive)
			stop := in.KeepUp(t.Context(), []string{"a", "c"}, restart)
			synctest.Wait()
			check("KeepUp", stop(), tt.watch)
		})
	}
}
