package sweep

import (
	"errors"
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/search/exchange"
	"github.com/distkit/dist/internal/session/scope"
)

// This file says what a sweep of Exchanges has not tested.

// owed returns what the sweep had to exercise, beyond what lackOfEvidence requires.
func (s *sweep) owed() owed.List {
	dials := func(t target) bool { return t.way == exchange.Refused && t.turn.Regular }
	list := owed.List{
		owed.Fault.Item(string(exchange.Refused), slices.ContainsFunc(s.hit, dials) || !slices.ContainsFunc(s.missed, dials), "no dial could be refused: the nodes' system calls are not traced"),
		owed.Worker.Item("", s.unproven == "", "a node was not seen to recover, since others did its work, and "+s.unproven),
		owed.Server.Item("", s.elsewhere == nil, s.untapped()),
		owed.Encrypted.Item("", !s.script.Blurred, "some encrypted exchanges look like polls or pings, and were left out"),
		owed.ID.Item("", !s.script.LacksID(), "no exchange has the id: unless each run makes a new request, only the path of a duplicate was tested"),
	}
	for _, t := range s.script.Turns {
		isNodeRequest := !t.Pushed && !t.OfClient()
		hasUnknownCommand := t.IsUnnamed() && t.Regular && isNodeRequest
		if hasUnknownCommand && !s.leavesOut(t.Exchange) && slices.Contains(s.Ways, exchange.ErrorReply) {
			list = append(list, owed.Unnamed.Unmet("", fmt.Sprintf("the command of exchange %d (%s) is unknown, so no error was tried for it", s.numberOf(t), t.Label())))
		}
	}
	for _, t := range s.missed {
		if t.way == exchange.ErrorReply && t.turn.Regular && !slices.Contains(s.hit, t) {
			list = append(list, owed.Fault.Unmet(string(t.way), fmt.Sprintf("exchange %d (%s) was never caught whole", s.numberOf(t.turn), t.turn.Label())))
		}
	}
	if t := s.unsettled; t != nil {
		list = append(list, owed.Redelivery.Unmet("", fmt.Sprintf("exchange %d (%s) was lost, and its message was not delivered again before the check", s.numberOf(t), t.Label())))
	}
	if t := s.unjudged; t != nil {
		list = append(list, owed.Refusal.Unmet("", fmt.Sprintf("the request never succeeds once the server has refused exchange %d (%s), and check assumes that it does", s.numberOf(t), t.Label())))
	}
	return list
}

func (s *sweep) untapped() string {
	return fmt.Sprintf("the group also dials %v, which is not a node, so those exchanges cannot be broken", s.elsewhere)
}

func (s *sweep) untappedLine() string {
	if s.elsewhere == nil {
		return ""
	}
	return "\nnote:   " + s.untapped()
}

// lackOfEvidence returns an error if a sweep without failures has tested too little to count as a pass.
func (s *sweep) lackOfEvidence() error {
	if s.failures != nil {
		return nil
	}
	unknown := finding.Finding{Kind: finding.Unknown}
	if err := scope.CheckLogs(); err != nil {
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
