package nemesis

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/role"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/text/nodeset"
	"github.com/distkit/dist/internal/text/plural"
)

// Victims chooses a fault's targets from [Scene.Free].
type Victims func(s *Scene) ([]*dist.Node, error)

// Any chooses one node. Once nodes have been damaged, it chooses so that a majority stays intact:
// see [FlipBits].
func Any(s *Scene) ([]*dist.Node, error) {
	if nodes, limited := s.expendable(); limited {
		if len(nodes) == 0 {
			return nil, choiceError{fmt.Errorf("cannot choose another node: with damage, a majority of the %d nodes must stay intact: use more nodes, or fewer faults in a round", len(s.members()))}
		}
		return s.among(nodes, 1)
	}
	return s.some(1)
}

// Minority chooses at least one node, but fewer than half of those started. Damaged and replaced
// nodes, and the targets of other faults in the round, count toward that limit. It needs at least
// three nodes.
func Minority(s *Scene) ([]*dist.Node, error) {
	size := len(s.members())
	most := (size-1)/2 - (size - len(s.Free()))
	if size < 3 {
		return nil, misuse.Errorf("cannot choose a minority: that needs 3 nodes, and %s been started", plural.Either(size, "has", "have"))
	}
	free := s.Free()
	if nodes, limited := s.expendable(); limited {
		free, most = nodes, len(nodes)
	}
	if most < 1 {
		return nil, choiceError{fmt.Errorf("cannot choose a minority: %d of %d nodes are free in this round", len(s.Free()), size)}
	}
	return s.among(free, 1+s.Rand.IntN(most))
}

// Majority chooses more than half of the nodes that have been started, but not all of them. A
// cluster needs three nodes for that.
func Majority(s *Scene) ([]*dist.Node, error) {
	size := len(s.members())
	least := size/2 + 1
	if size < 3 {
		return nil, misuse.Errorf("cannot choose a majority short of all nodes: that needs 3 nodes, and %s been started", plural.Either(size, "has", "have"))
	}
	if len(s.Free()) < least {
		return nil, choiceError{fmt.Errorf("cannot choose a majority: %d of %d nodes are free in this round", len(s.Free()), size)}
	}
	return s.some(least + s.Rand.IntN(min(size-1, len(s.Free()))-least+1))
}

// All chooses all of [Scene.Free].
func All(s *Scene) ([]*dist.Node, error) { return s.some(len(s.Free())) }

// Who chooses the node that f returns, such as the leader, or no node if another fault in the round
// already targets it. When a test runs again with the same seed, f is called in the same rounds,
// but may return a different node. If f is [dist.Role.Find], Who waits up to 30 seconds for an
// election.
func Who(f func(ctx context.Context) (*dist.Node, error)) Victims {
	return func(s *Scene) ([]*dist.Node, error) {
		n, err := role.Patiently(s.Context, f)
		if err != nil {
			return nil, err
		}
		if n == nil {
			return nil, errors.New("the function given to nemesis.Who returned no node")
		}
		if s.taken[n.Name()] {
			return nil, nil // something else is done to it
		}
		s.Take(n)
		return []*dist.Node{n}, nil
	}
}

// some takes n free nodes, by chance, in the order of their indexes.
func (s *Scene) some(n int) ([]*dist.Node, error) { return s.among(s.Free(), n) }

func (s *Scene) among(free []*dist.Node, n int) ([]*dist.Node, error) {
	if n < 1 || n > len(free) {
		return nil, choiceError{fmt.Errorf("cannot choose nodes: %d wanted, %d of %d are free in this round", n, len(free), len(s.members()))}
	}
	chosen := make(map[int]bool)
	for _, i := range s.Rand.Perm(len(free))[:n] {
		chosen[i] = true
	}
	var nodes []*dist.Node
	for i, node := range free {
		if chosen[i] {
			nodes = append(nodes, node)
		}
	}
	s.Take(nodes...)
	return nodes, nil
}

// Kill kills nodes. A restart undoes it, followed by Options.Started.
func Kill(v Victims) Fault {
	return onNodes("kill", v, fault.Op{Kind: fault.Kill})
}

// Stop stops nodes gracefully. A restart undoes it, followed by
// Options.Started.
func Stop(v Victims) Fault {
	return onNodes("stop", v, fault.Op{Kind: fault.Stop})
}

// Pause pauses nodes, and resumes them to undo it.
func Pause(v Victims) Fault {
	return onNodes("pause", v, fault.Op{Kind: fault.Pause})
}

// Restart restarts nodes, several of them at the same time. Nothing has to be
// undone.
func Restart(v Victims) Fault { return on("restart", v, restart, nil, fault.Op{Kind: fault.Restart}) }

// Crash kills nodes, and restarts them as soon as all have exited. They are up again while
// Options.During runs, so it may wait for progress even if the targets are [All].
func Crash(v Victims) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		strike, err := Kill(v).Plan(s)
		if err != nil {
			return strike, err
		}
		kill, start := strike.Do, strike.Undo
		return Strike{
			Name: "crash" + strings.TrimPrefix(strike.Name, "kill"),
			Do: func(ctx context.Context) error {
				s.T.Helper()
				return errors.Join(kill(ctx), start(ctx))
			},
		}, nil
	})
}

// RestartAs restarts nodes as another program, as an upgrade does. To undo the fault, it restarts
// them as the program that the argument back names. See [dist.Node.RestartAs].
func RestartAs(program, back string, v Victims) Fault {
	return on("restart as "+program, v,
		func(ctx context.Context, s *Scene, n *dist.Node) error {
			s.T.Helper()
			return n.RestartAs(ctx, program)
		},
		func(ctx context.Context, s *Scene, n *dist.Node) error { s.T.Helper(); return n.RestartAs(ctx, back) },
		fault.Op{Kind: fault.RestartAs, Args: fault.Args{Program: program}}, fault.Op{Kind: fault.RestartAs, Args: fault.Args{Program: back}})
}

// Failpoint has nodes do something when they come to a failpoint of their program, such as to
// panic. A restart undoes it, followed by Options.Started. See [dist.Node.Failpoint].
//
// A failpoint that a schedule sets in several rounds, and that no node ever reaches, fails the test.
func Failpoint(name, terms string, v Victims) Fault {
	op := fault.Op{Kind: fault.Failpoint, Args: fault.Args{Name: name, Terms: terms}}
	return onNodes("set failpoint "+name+"="+terms+" of", v, op)
}

func restart(ctx context.Context, s *Scene, n *dist.Node) error {
	s.T.Helper()
	return s.Restart(ctx, n)
}

// Nothing leaves the cluster alone for a round, among rounds with faults.
func Nothing() Fault {
	return builtin(func(*Scene) (Strike, error) {
		return Strike{Name: "nothing", Do: func(context.Context) error { return nil }}, nil
	})
}

// on returns a fault that strikes some nodes at the same time. ops are what that takes of each
// node, for the preflight check.
func on(what string, v Victims, do, undo func(context.Context, *Scene, *dist.Node) error, ops ...fault.Op) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		nodes, err := s.choose(v, ops...)
		if err != nil {
			return Strike{}, fmt.Errorf("%s: %w", what, err)
		}
		names := []string{}
		if len(nodes) == 0 {
			names = []string{"nobody"}
		}
		for _, n := range nodes {
			names = append(names, n.Name())
		}
		each := func(act func(context.Context, *Scene, *dist.Node) error) func(context.Context) error {
			if act == nil {
				return nil
			}
			return func(ctx context.Context) error {
				s.T.Helper()
				// What has been begun is finished, or a node would be neither as it was
				// nor as it is to be.
				lasting, cancel := toTheEnd(ctx, s.T)
				defer cancel()
				if len(nodes) == 1 {
					return fault.UnlessExcused(act(lasting, s, nodes[0])) // by this goroutine: failures name the test's line, too
				}
				errs := make([]error, len(nodes))
				private.Get(s.Cluster).Concurrently(nodeset.Names(nodes), func(i int) { errs[i] = fault.UnlessExcused(act(lasting, s, nodes[i])) })
				return errors.Join(errs...)
			}
		}
		return Strike{Name: what + " " + strings.Join(names, ", "), Do: each(do), Undo: each(undo)}, nil
	})
}

// Together injects several faults in one round, in order, and undoes them in reverse. Each gets
// different targets; network faults overlap on the links they share.
func Together(faults ...Fault) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		var names []string
		var strikes []Strike
		for _, f := range faults {
			if s.skips(f) {
				continue
			}
			strike, err := f.Plan(s)
			if err != nil {
				return Strike{}, err
			}
			names = append(names, strike.Name)
			strikes = append(strikes, strike)
		}
		done := 0 // that have been begun
		return Strike{
			Name: strings.Join(names, "; "),
			Do: func(ctx context.Context) error {
				s.T.Helper()
				for _, strike := range strikes {
					done++
					if err := strike.Do(ctx); err != nil {
						return err
					}
				}
				return nil
			},
			Undo: func(ctx context.Context) error {
				s.T.Helper()
				var errs []error
				for ; done > 0; done-- {
					if undo := strikes[done-1].Undo; undo != nil {
						errs = append(errs, undo(ctx))
					}
				}
				return errors.Join(errs...)
			},
		}, nil
	})
}
