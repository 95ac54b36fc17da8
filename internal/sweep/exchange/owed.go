package exchange

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/text/plural"
)

// This file says what a sweep has not tested.

// owed returns what the sweep had to exercise, beyond what lackOfEvidence requires.
func (s *sweep) owed() owed.List {
	dials := func(t target) bool { return t.way == tap.Refused && t.turn.Regular }
	list := owed.List{
		owed.Fault.Item(string(tap.Refused), slices.ContainsFunc(s.hit, dials) || !slices.ContainsFunc(s.missed, dials), owed.Machine, "no dial could be refused: the request has not dialed again, or the nodes' system calls are not traced"),
		owed.Worker.Item("", s.unproven == "" || s.sharing.CannotKill, owed.Chance, "a node was not seen to recover, since others did its work, and "+s.unproven),
	}
	list = append(list, s.owedTraffic(s.script.Blurred)...)
	list = append(list, owed.ID.Item("", !s.script.LacksID(), owed.Always, "no exchange has the id: unless each run makes a new request, only the path of a duplicate was tested"))
	if s.missesRows { // a request that only reads is worth a sweep too
		list = append(list, owed.Rows.Unmet("", owed.Always, "the request's writes for the id match no row, so no fault could lose or repeat a change"))
	}
	for _, t := range s.script.Turns {
		isNodeRequest := !t.Pushed && !t.OfClient()
		hasUnknownCommand := t.IsUnnamed() && t.Regular && isNodeRequest
		if hasUnknownCommand && !s.leavesOut(t.Exchange) && slices.Contains(s.Ways, tap.ErrorReply) {
			list = append(list, owed.Opaque.Unmet(t.Group, owed.Machine, fmt.Sprintf("the command of exchange %d (%s) is unknown, so no error was tried for it", s.numberOf(t), t.Label())))
		}
		if isNodeRequest && t.IsEncrypted() && !s.leavesOut(t.Exchange) && slices.ContainsFunc(s.Ways, tap.Way.IsRefusal) {
			list = append(list, owed.Opaque.Unmet(t.Group, owed.Machine, "no error reply was tried, because "+whyOpaque(t.Exchange)))
		}
	}
	for _, t := range s.missed {
		if t.way == tap.ErrorReply && t.turn.Regular && !slices.Contains(s.hit, t) {
			list = append(list, owed.Fault.Unmet(string(t.way), owed.Chance, fmt.Sprintf("exchange %d (%s) was never caught whole", s.numberOf(t.turn), t.turn.Label())))
		}
	}
	if t := s.unsettled; t != nil {
		list = append(list, owed.Redelivery.Unmet("", owed.Always, fmt.Sprintf("exchange %d (%s) was lost, and its message was not delivered again before the check", s.numberOf(t), t.Label())))
	}
	return append(list, s.owedOptions()...)
}

func whyOpaque(e *tap.Exchange) string {
	if e.IsEncrypted() {
		return "the connection uses TLS"
	}
	return "dist does not know the protocol"
}

// owedOptions returns an item for each option of Exchanges that may have had no effect.
func (s *sweep) owedOptions() (list owed.List) {
	if s.OwedWays != nil {
		list = append(list, s.OwedWays(func(way tap.Way) bool {
			return slices.ContainsFunc(s.script.Turns, func(t *tap.Turn) bool { return t.Allows(way) && !s.leavesOut(t.Exchange) })
		})...)
	}
	return list
}

// owedTraffic returns what any sweep needs of the service's traffic.
func (s *sweep) owedTraffic(blurred bool) owed.List {
	list := owed.List{
		owed.Server.Item("", s.unseen.Servers == "", owed.Always, s.unseen.Servers),
		owed.Opaque.Item("", !blurred, owed.Machine, "some encrypted exchanges look like polls or pings, and were left out"),
	}
	for _, w := range s.uncommitted {
		list = append(list, owed.Commit.Unmet(w.Group, owed.Always, s.Conceal(fmt.Sprintf("no write to %v was ever committed, so no other connection could see it", w))))
	}
	if e := s.late; e != nil {
		list = append(list, owed.Late.Unmet("", owed.Chance, fmt.Sprintf("%s sends %q for an id whose run has ended", s.nameOf(e.Link.From), e.Label())))
	}
	return list
}

// howToSee ends an error about a request that has no exchanges.
func (s *sweep) howToSee() string {
	lines := []string{s.unseen.Advice}
	if s.unseen.Servers != "" {
		lines = append(lines, s.unseen.Servers)
	}
	return strings.Join(append(lines, s.unseen.Others...), "\nnote:   ")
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
		return unknown.Mark(fmt.Errorf("not checked: exchange %d (%s) was recorded, and then missing from %d runs: the request has to do the same for each new id; if a node only backs off, pass explore.Lease",
			s.numberOf(t), t.Label(), regularTries))
	}
	if s.hit == nil {
		return unknown.Mark(errors.New("not checked: no exchange was broken in the ways that were asked for"))
	}
	return nil
}

// owedOrders is like owed, for two requests.
func (v *interleaver) owedOrders() owed.List {
	p := v.profile
	blurred := slices.ContainsFunc(p.Background, (*tap.Exchange).IsEncrypted)
	list := v.owedTraffic(blurred)
	for i, name := range requestNames {
		list = append(list, owed.ID.Item(name, p.MayHaveID(i) || v.competes(), owed.Always, "no exchange of this request has the id, so the two requests may not compete for anything"))
	}
	list = append(list, v.owedConflict()...)
	if volley := v.cutShort; volley != nil {
		list = append(list, owed.Order.Unmet("together", owed.Chance, fmt.Sprintf("%q and %q were released together in only %d of %d tries",
			volley.Writes[0].Label(), volley.Writes[1].Label(), volley.tries, pairTries)))
	}
	if volley := v.crowded; volley != nil {
		list = append(list, owed.Order.Unmet("overlap", owed.Chance, fmt.Sprintf("%q and %q were released together while no CPU was idle, so the server may have run them one after the other",
			volley.Writes[0].Label(), volley.Writes[1].Label())))
	}
	if v.untried != nil {
		list = append(list, owed.Order.Unmet("", owed.Chance, fmt.Sprintf("%s could not be forced, such as one that holds %q", plural.Of(len(v.untried), "order"), v.untried[0].At.Label())))
	}
	return list
}

// owedConflict returns the reasons to doubt that the two requests could have got in each other's way.
func (v *interleaver) owedConflict() (list owed.List) {
	if v.hasClashed() {
		return nil
	}
	if !v.profile.ChangesData() {
		list = append(list, owed.Conflict.Unmet("", owed.Always, "neither request changes any data for the id: each only reads, or its writes match no row"))
	}
	for _, e := range v.profile.Exchanges {
		if e.IsEncrypted() {
			list = append(list, owed.Opaque.Unmet(e.Group, owed.Machine, "nothing shows that the requests use the same data, and commit it, because "+whyOpaque(e)))
		}
	}
	return list
}

// competes reports whether the sweep has seen the two requests use the same data.
func (v *interleaver) competes() bool { return v.profile.SharesKey || v.hasClashed() }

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
	case v.untried != nil:
		return nothingInterleaved("no order could be forced: each request has to do the same for each new id")
	case slices.ContainsFunc(v.profile.Exchanges, v.leavesOut):
		return nothingInterleaved("explore.Except leaves no exchange to hold after a request's first: leave out fewer")
	}
	return nothingInterleaved("each request makes one exchange, and they only read, or go to different servers: " + v.howToSee())
}

func nothingInterleaved(why string) error {
	return finding.Finding{Kind: finding.Unknown}.Mark(errors.New("not checked: nothing could be interleaved: " + why))
}
