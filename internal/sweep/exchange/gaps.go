package exchange

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/text/plural"
)

// This file says what keeps a sweep without failures from passing. What only limits a pass is in notes.go.

// evidenceItems returns what the sweep had to exercise, beyond what lackOfEvidence requires.
func (s *sweep) evidenceItems(chosen selection) evidence.List {
	list := append(s.evidenceOfTraffic(s.script.Blurred),
		evidence.Worker.Item("", s.unproven == "" || s.sharing.CannotKill, evidence.Chance, "dist could not confirm that a node recovered, because other nodes did its work, and "+s.unproven),
		evidence.ID.Item("", !s.repeatsItself, evidence.Always, "each run sends the same bytes, so only the handling of duplicate requests was tested"),
		// A request that only reads is worth a sweep too.
		evidence.Rows.Item("", !s.missesRows, evidence.Always, "the request's writes for the id match no row, so no fault could lose or repeat a change"))
	if u := s.unsettled; u != nil {
		list = append(list, evidence.Redelivery.Unmet("", u.cause, s.mention(u.turn)+" was lost, and its message was not delivered again"))
	}
	list = append(list, s.evidenceOfRefusals()...)
	if !chosen.isReplay() {
		list = append(list, s.evidenceOfWays()...)
	}
	return list
}

// evidenceOfRefusals returns an item for each reason why a server could not refuse a request.
func (s *sweep) evidenceOfRefusals() (list evidence.List) {
	for _, t := range s.nodeRequests() {
		if t.IsUnnamed() && t.Regular && slices.Contains(s.Ways, tap.ErrorReply) {
			list = append(list, evidence.Opaque.Unmet(t.Group, evidence.Machine, "the command of "+s.mention(t)+" is unknown, so no error was tried for it"))
		}
		if t.IsEncrypted() && slices.ContainsFunc(s.Ways, tap.Way.IsRefusal) {
			list = append(list, evidence.Opaque.Unmet(t.Group, evidence.Machine, "no error reply was tried, because the connection uses TLS"))
		}
	}
	if t := s.uncaught(); t != nil {
		list = append(list, evidence.Fault.Unmet(string(tap.ErrorReply), evidence.Chance, s.mention(t)+" was never caught whole"))
	}
	return list
}

// nodeRequests returns the turns that a node begins, and that the test has not left out.
func (s *sweep) nodeRequests() []*tap.Turn {
	return slices.DeleteFunc(slices.Clone(s.script.Turns), func(t *tap.Turn) bool { return t.Pushed || t.OfClient() || s.leavesOut(t.Exchange) })
}

// needsHit reports whether the sweep cannot pass if it misses a target. Only a request that comes in one piece can be refused.
func (t target) needsHit() bool { return t.way == tap.ErrorReply && t.turn.Regular }

// uncaught returns the turn of a target that owes a hit, and has had none; nil if there is none.
func (s *sweep) uncaught() *tap.Turn {
	for _, t := range s.missed {
		if t.needsHit() && !slices.Contains(s.hit, t) {
			return t.turn
		}
	}
	return nil
}

// evidenceOfWays returns an item for each way that the test has named and not got, and for one that the machine lacks.
func (s *sweep) evidenceOfWays() (list evidence.List) {
	for _, way := range s.Ways {
		isOfWay := func(t target) bool { return t.way == way }
		named, missed := slices.Contains(s.Named, way), slices.ContainsFunc(s.missed, isOfWay)
		switch name := string(way); {
		case slices.ContainsFunc(s.hit, isOfWay), way == tap.RepeatedError && s.neverRetried != nil: // without a retry, it is error-reply
		case way == tap.Refused && missed && s.tap.CannotRefuse():
			cause := evidence.Machine
			if named {
				cause = evidence.Always
			}
			list = append(list, evidence.Fault.Unmet(name, cause, "no dial could be refused, because the nodes' system calls are not traced"))
		case !named:
		case missed:
			list = append(list, evidence.Hit.Unmet(name, evidence.Chance, "no run had an exchange that can be broken in that way"))
		case way == tap.Kill && s.sharing.CannotKill:
			list = append(list, evidence.Hit.Unmet(name, evidence.Always, noKill))
		default:
			list = append(list, evidence.Hit.Unmet(name, evidence.Always, "none of the exchanges can be broken in that way"))
		}
	}
	return list
}

// evidenceOfTraffic returns what any sweep needs of the service's traffic.
func (s *sweep) evidenceOfTraffic(blurred bool) evidence.List {
	list := evidence.List{
		evidence.Server.Item("", len(s.bypassed) == 0, evidence.Always, strings.Join(s.describe(s.bypassed), "; ")+", so those exchanges were not swept"),
		evidence.Opaque.Item("", !blurred, evidence.Machine, "some encrypted exchanges look like polls or pings, and were left out"),
	}
	for _, w := range s.uncommitted {
		list = append(list, evidence.Commit.Unmet(w.Group, evidence.Always, s.Conceal(fmt.Sprintf("no write to %v was ever committed, so no other connection could see it", w))))
	}
	if e := s.late; e != nil {
		list = append(list, evidence.Late.Unmet("", evidence.Chance, fmt.Sprintf("%s sends %q for an id whose run has ended", s.nameOf(e.Link.From), e.Label())))
	}
	return list
}

// lackOfEvidence returns an error if a sweep without failures has tested too little to count as a pass.
func (s *sweep) lackOfEvidence() error {
	if s.failures != nil {
		return nil
	}
	unknown := finding.Finding{Kind: finding.Unknown}
	if err := s.CheckEvidence(); err != nil {
		return unknown.Mark(err)
	}
	if t := s.vanished; t != nil {
		return unknown.Mark(fmt.Errorf("not checked: %s was recorded, and then missing from %d runs: the request has to do the same for each new id; if a node only backs off, pass explore.Lease",
			s.mention(t), regularTries))
	}
	if s.hit == nil && s.Named == nil && !s.isRepeat { // evidenceOfWays says more about those that are named
		return unknown.Mark(errors.New("not checked: no exchange was broken in the ways that were asked for"))
	}
	return nil
}

// evidenceOfOrders is like evidenceItems, for two requests.
func (v *interleaver) evidenceOfOrders() evidence.List {
	list := v.evidenceOfTraffic(slices.ContainsFunc(v.profile.Background, (*tap.Exchange).IsEncrypted))
	list = append(list, v.evidenceOfConflict()...)
	if pairRuns := v.cutShort; pairRuns != nil {
		list = append(list, evidence.Order.Unmet("together", evidence.Chance, fmt.Sprintf("%v were released together in only %d of %d tries", pairRuns, pairRuns.tries, pairTries)))
	}
	if pairRuns := v.crowded; pairRuns != nil {
		list = append(list, evidenceOfOverlap(fmt.Sprintf("%v were released together while no CPU was idle, so the server may have run them one after the other", pairRuns)))
	}
	if v.untried != nil {
		list = append(list, evidence.Order.Unmet("", evidence.Chance, fmt.Sprintf("%s could not be forced, such as one that holds %q", plural.Of(len(v.untried), "order"), v.untried[0].At.Label())))
	}
	return list
}

func evidenceOfOverlap(why string) evidence.Item {
	return evidence.Order.Unmet("overlap", evidence.Chance, why)
}

// evidenceOfConflict returns the reasons to doubt that the two requests could have got in each other's way.
func (v *interleaver) evidenceOfConflict() (list evidence.List) {
	if v.hasClashed() {
		return nil
	}
	for _, e := range v.profile.Exchanges {
		if e.IsEncrypted() {
			list = append(list, evidence.Opaque.Unmet(e.Group, evidence.Machine, "nothing shows that the requests change any data, and commit it, because the connection uses TLS"))
		}
	}
	return append(list,
		evidence.ID.Item("", !v.repeatsItself, evidence.Always, "each run sends the same bytes, so the two requests never compete for anything new"),
		evidence.Conflict.Item("", v.profile.ChangesData(), evidence.Always, "neither request changes any data for the id: each only reads, or its writes match no row"))
}

// hasClashed reports whether one request has had an effect on the other. Each of them succeeds in some order, so one that fails has
// lost to the other.
func (v *interleaver) hasClashed() bool {
	return v.prevented > 0 || v.failures != nil || len(v.errors.seen) > 0
}

// lackOfExchanges returns an error if one of the two requests has none.
func (v *interleaver) lackOfExchanges() error {
	for i, member := range []int{v.first(), v.second()} {
		if v.profile.Length(i) == 0 {
			return nothingInterleaved(fmt.Sprintf("%s sends nothing that dist can see for %s: %s", v.nameOf(member), requestNames[i], v.howToSee()))
		}
	}
	return nil
}

// lackOfOrders is like lackOfEvidence, for two requests.
func (v *interleaver) lackOfOrders() error {
	if v.failures != nil {
		return nil
	}
	switch err := v.CheckEvidence(); {
	case err != nil:
		return finding.Finding{Kind: finding.Unknown}.Mark(err)
	case v.overlap, v.pairs > 0:
		return nil
	case v.prevented > 0 && v.profile.ChangesData(): // a lock keeps two single writes apart, and the orders have shown that
		return nil
	case v.wasBusy: // evidenceOfOrders has what was missed
		return nil
	case v.untried != nil, v.cutShort != nil:
		return nothingInterleaved("no order could be forced: each request has to do the same for each new id")
	case slices.ContainsFunc(v.profile.Exchanges, v.leavesOut):
		return nothingInterleaved("explore.Except excludes every exchange after each request's first, so there is nothing to interleave: exclude fewer")
	}
	return nothingInterleaved("each request makes one exchange, and they only read, or go to different servers: " + v.howToSee())
}

func nothingInterleaved(why string) error {
	return finding.Finding{Kind: finding.Unknown}.Mark(errors.New("not checked: nothing could be interleaved: " + why))
}
