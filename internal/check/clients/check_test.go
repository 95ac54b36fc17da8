package clients_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
)

// refuses returns a system's answer that refuses some requests.
func refuses(such func(request) bool) func(context.Context, request) error {
	return func(_ context.Context, r request) error {
		if such(r) {
			return errRefused
		}
		time.Sleep(5 * latency) // so that a long wait has few operations
		return nil
	}
}

func afterHealing(r request) bool { return r.phase != faulty }

//dist:nodes=3 reuse
func TestVerdict(t *testing.T) {
	c := dist.Require(t)
	invalid := check.Conclusion{Verdict: check.Invalid, Anomalies: []oplog.Anomaly{{Name: "lost write"}}}
	for name, test := range map[string]struct {
		change func(*system)
		kind   finding.Kind
		text   string
	}{
		"valid":   {func(*system) {}, passes, ""},
		"invalid": {func(s *system) { s.conclusion = invalid }, finding.Violation, "the explanation"},
		"unknown": {func(s *system) { s.conclusion = check.Conclusion{Verdict: check.Unknown, Reason: "too hard"} }, finding.Unknown, "not checked: too hard"},
		"mistake": {func(s *system) { s.conclusion = check.Conclusion{Verdict: check.Unknown, Mistake: true} }, finding.Unusable, "not checked"},
		// Otherwise a busy machine could excuse the anomaly.
		"invalid and not live": {func(s *system) { s.conclusion, s.answer = invalid, refuses(afterHealing) }, finding.Violation, "liveness"},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			test.change(s)
			s.start().Check()
			s.tb.want(test.kind, test.text)
			if answers := len(s.opsThat(func(op oplog.Op) bool { return !failed(op) })); test.kind == passes && answers < 200 {
				t.Errorf("the pass rests on %d answers, want at least 200", answers)
			}
		})
	}
	simulate(t, c, "without Check", func(t *testing.T, s *system) {
		s.start()
		s.tb.want(finding.Unusable, "without calling Check")
		if len(s.tb.scope.Tally.Counts().Reached) == 0 {
			t.Error("a search would not learn that any node has answered")
		}
	})
	simulate(t, c, "Check twice", func(t *testing.T, s *system) {
		d := s.start()
		d.Check()
		d.Check()
		s.tb.want(finding.Unusable, "already called")
	})
	simulate(t, c, "Check as a cleanup", func(t *testing.T, s *system) {
		s.answer = func(ctx context.Context, _ request) error { return ctx.Err() }
		s.tb.Cleanup(s.start().Check)
		s.tb.want(passes, "")
	})
}

//dist:nodes=3 reuse
func TestCheckHeals(t *testing.T) {
	c := dist.Require(t)
	for noRestart, want := range map[bool][]string{false: {"resume node-1", "restart node-2"}, true: {"resume node-1"}} {
		simulate(t, c, fmt.Sprint("NoRestart=", noRestart), func(t *testing.T, s *system) {
			s.options.NoRestart = noRestart
			d := s.start()
			s.inject(fault.Pause, "node-1")
			s.inject(fault.Kill, "node-2")
			d.Check()
			s.tb.want(passes, "")
			if repairs := s.ops[2:]; !slices.Equal(repairs, want) || len(s.log.Faults) != 2 {
				t.Fatalf("got repairs %q and faults %v, want %q and two faults", repairs, s.log.Faults, want)
			}
			pause := s.log.Faults[0]
			if during := s.opsThat(func(op oplog.Op) bool { return op.Return >= pause.From && op.Return <= pause.To }); len(during) < 200 {
				t.Errorf("%d operations ran during the fault, want at least 200", len(during))
			}
		})
	}
	simulate(t, c, "a node does not restart", func(t *testing.T, s *system) {
		s.restartErr = errUnknown
		s.inject(fault.Kill, "node-2")
		s.start().Check()
		s.tb.want(finding.Unknown, "a node did not restart")
	})
	simulate(t, c, "a node does not become ready", func(t *testing.T, s *system) {
		s.ready = await
		s.start().Check()
		s.tb.want(finding.Timeout, "did not become ready")
	})
}

//dist:nodes=3 reuse
func TestLiveness(t *testing.T) {
	c := dist.Require(t)
	silentNode := func(r request) bool { return afterHealing(r) && r.node == "node-2" }
	for name, test := range map[string]struct {
		refused   func(request) bool
		everyNode bool
		failure   string
		unserved  bool
		excuses   []string
	}{
		"only during faults":       {refused: func(r request) bool { return !afterHealing(r) }},
		"one node serves":          {refused: func(r request) bool { return r.node != "node-3" }},
		"a node stops serving":     {refused: silentNode, excuses: []string{excuse.SilentNode.Name + " node-2"}},
		"every node has to serve":  {refused: silentNode, everyNode: true, failure: "a write and a read on node-2 within 10s"},
		"no writes after healing":  {refused: func(r request) bool { return afterHealing(r) && r.write }, failure: "no client completed a write"},
		"no reads after healing":   {refused: func(r request) bool { return afterHealing(r) && !r.write }, failure: "no client completed a read"},
		"no writes from the start": {refused: func(r request) bool { return r.write }, failure: "no client completed a write", unserved: true},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			s.options.Clients, s.options.EveryNode = 2, test.everyNode // node-3 has no client before Check
			s.answer = refuses(test.refused)
			s.run()
			if test.failure == "" {
				s.tb.want(passes, "")
			} else if f := s.tb.want(finding.Timeout, test.failure); f.Unserved != test.unserved || !f.Refused || f.Signature != "liveness: no service" {
				t.Errorf("got %+v, want no service; unserved: %t", f, test.unserved)
			}
			s.wantExcuses(test.excuses...)
		})
	}
	simulate(t, c, "one node hangs, and the others refuse", func(t *testing.T, s *system) {
		s.answer = func(ctx context.Context, r request) error {
			if silentNode(r) {
				return await(ctx)
			}
			return refuses(afterHealing)(ctx, r)
		}
		s.run()
		if s.tb.want(finding.Timeout, "no client completed a write").Refused {
			t.Error("a hang counts as a refusal")
		}
	})
	for name, test := range map[string]struct {
		after   func(context.Context) error // how node-2 answers after healing
		anyNode bool
		kind    finding.Kind
	}{
		"a node hangs for good":        {after: await, kind: finding.Timeout},
		"a node drops its connections": {after: func(context.Context) error { return io.EOF }, kind: finding.Timeout},
		"a node returns errors":        {after: func(context.Context) error { return errors.New("not the leader") }, kind: passes},
		"a follower may hold requests": {after: await, anyNode: true, kind: passes},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			s.options.AnyNode = test.anyNode
			s.answer = func(ctx context.Context, r request) error {
				if silentNode(r) {
					return test.after(ctx)
				}
				return nil
			}
			s.run()
			if test.kind == passes {
				s.tb.want(passes, "")
				s.wantExcuses(excuse.SilentNode.Name + " node-2")
			} else {
				s.tb.want(test.kind, "no request was served or refused by node-2 within 10s")
			}
		})
	}
	for recovery, kind := range map[time.Duration]finding.Kind{liveness - time.Second: passes, liveness + time.Second: finding.Timeout} {
		simulate(t, c, fmt.Sprint("recovery takes ", recovery), func(t *testing.T, s *system) {
			back := time.Now().Add(3*time.Second + recovery)
			s.answer = refuses(func(r request) bool { return afterHealing(r) && time.Now().Before(back) })
			s.run()
			s.tb.want(kind, "")
		})
	}
}

//dist:nodes=3
func TestNodesThatAreDown(t *testing.T) {
	c := dist.Require(t)
	c.Node(0).Kill()
	simulate(t, c, "one", func(t *testing.T, s *system) {
		s.options.EveryNode = true
		s.start().Check()
		s.tb.want(passes, "")
		if up := []string{"node-2", "node-3"}; !slices.Equal(s.recovery.Serving, up) || !slices.Equal(s.recovery.Sound, up) {
			t.Errorf("got %+v, want %q", s.recovery, up)
		}
	})
	c.Node(1).Kill()
	c.Node(2).Kill()
	simulate(t, c, "all", func(t *testing.T, s *system) {
		s.start().Check()
		s.tb.want(finding.Unusable, "no node is running")
	})
}

//dist:nodes=3 reuse
func TestDamageExcusesOnlyLiveness(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		damaged []string
		verdict check.Verdict
		kind    finding.Kind
		excuses []string
	}{
		"minority":                 {[]string{"node-1"}, check.Valid, finding.Timeout, nil},
		"majority":                 {[]string{"node-1", "node-2"}, check.Valid, passes, []string{excuse.DamagedMajority.Name}},
		"majority, and an anomaly": {[]string{"node-1", "node-2"}, check.Invalid, finding.Violation, []string{excuse.DamagedMajority.Name}},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			s.conclusion = check.Conclusion{Verdict: test.verdict, Anomalies: []oplog.Anomaly{{Name: "lost write"}}}
			s.answer = refuses(afterHealing)
			d := s.start()
			s.inject(fault.FlipBits, test.damaged...)
			d.Check()
			s.tb.want(test.kind, "")
			s.wantExcuses(test.excuses...)
		})
	}
}

//dist:nodes=3 reuse
func TestFinalRead(t *testing.T) {
	c := dist.Require(t)
	// stalls is a final read that gets no further after its first answer.
	stalls := func(state clients.Finality) func(int) (int, clients.Finality) {
		return func(answers int) (int, clients.Finality) {
			if answers == 0 {
				return 0, clients.Unfinished
			}
			return 1, state
		}
	}
	const each = 490 * time.Millisecond // with the latency, two answers a second for each client
	for name, test := range map[string]struct {
		final func(answers int) (int, clients.Finality)
		ttl   time.Duration
		kind  finding.Kind
		took  time.Duration // after the first answer, at least
	}{
		"finished":            {final: stalls(clients.Finished)},
		"lacking":             {final: stalls(clients.Lacking), took: waitTimeout},
		"lacking, with a TTL": {final: stalls(clients.Lacking), ttl: time.Minute, took: time.Minute + waitTimeout},
		"overdue":             {final: stalls(clients.Overdue), took: liveness},
		"unfinished":          {final: stalls(clients.Unfinished), kind: finding.Timeout, took: liveness},
		"slow progress": {took: 3 * liveness, final: func(answers int) (int, clients.Finality) {
			if answers <= 6*2*30 {
				return answers, clients.Unfinished
			}
			return answers, clients.Finished
		}},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			s.final, s.workload.TTL = test.final, test.ttl
			s.answer = func(_ context.Context, r request) error {
				if r.phase == finalRead {
					time.Sleep(each)
				}
				return nil
			}
			s.start().Check()
			s.tb.want(test.kind, "")
			reads := s.opsThat(func(op oplog.Op) bool { return op.Steps[0].Key == finalRead })
			if took := reads[len(reads)-1].Return - reads[0].Return; took.Truncate(time.Second) != test.took {
				t.Errorf("the final read took %v, want %v", took, test.took)
			}
			// A checker counts all that a final read lacks as lost, so an unfinished one must not be marked.
			want := len(reads)
			if test.kind != passes {
				want = 0
			}
			if got := len(s.opsThat(func(op oplog.Op) bool { return op.Final })); got != want {
				t.Errorf("%d operations are marked as final, want %d", got, want)
			}
		})
	}
	simulate(t, c, "longer than the timeout", func(t *testing.T, s *system) {
		s.answer = func(ctx context.Context, r request) error {
			if deadline, _ := ctx.Deadline(); r.phase == finalRead && time.Until(deadline) < 3*timeout {
				return await(ctx)
			}
			return nil
		}
		s.start().Check()
		s.tb.want(passes, "")
	})
}

// A replica is an adapter with a state.
type replica struct {
	*conn
	state func() (uint64, string, error)
}

func (r replica) State(context.Context) (uint64, string, error) { return r.state() }

//dist:nodes=3 reuse
func TestConvergence(t *testing.T) {
	c := dist.Require(t)
	type state struct {
		applied uint64
		hash    string
		err     error
	}
	same, behind, different, broken := state{7, "a", nil}, state{6, "b", nil}, state{7, "b", nil}, state{err: errUnknown}
	for name, test := range map[string]struct {
		answers []state // of node-2, which repeats the last one
		damaged bool
		kind    finding.Kind
		excuses []string
	}{
		"equal":                 {answers: []state{same}},
		"catches up":            {answers: []state{broken, behind, behind, same}},
		"differs for one look":  {answers: []state{different, same}},
		"differs":               {answers: []state{different}, kind: finding.Violation},
		"stays behind":          {answers: []state{behind}, kind: finding.Timeout},
		"fails":                 {answers: []state{broken}, kind: finding.Timeout},
		"damaged, stays behind": {answers: []state{behind}, damaged: true, excuses: []string{excuse.DamagedNode.Name}},
		"damaged, differs":      {answers: []state{different}, damaged: true, kind: finding.Violation},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			var looks atomic.Int32
			s.workload.Dial = func(n *dist.Node) (any, error) {
				return replica{s.dial(n), func() (uint64, string, error) {
					time.Sleep(5 * latency)
					answer := same
					if n.Name() == "node-2" {
						answer = test.answers[min(int(looks.Add(1)), len(test.answers))-1]
					}
					return answer.applied, answer.hash, answer.err
				}}, nil
			}
			if test.damaged {
				s.inject(fault.FlipBits, "node-2")
			}
			s.start().Check()
			s.tb.want(test.kind, "convergence: ")
			s.wantExcuses(test.excuses...)
			if got := int(looks.Load()); got < len(test.answers) {
				t.Errorf("node-2 was asked %d times, want at least %d", got, len(test.answers))
			}
		})
	}
}
