package raft

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/election"
)

// observe checks Raft's election safety during the faults, and has the report show terms and RPCs.
func observe(c *dist.Cluster) {
	statuses := dist.Observe(c, "raft", func(ctx context.Context, n *dist.Node) (election.Status, error) {
		return dist.Call(ctx, n, status, struct{}{})
	})
	leaders := make(map[uint64]*dist.Node)
	statuses.Always("one leader in a term", func(seen map[*dist.Node]election.Status) error {
		for n, s := range seen {
			if other := leaders[s.Term]; s.Leads && other != nil && other != n {
				return fmt.Errorf("%s and %s have both led term %d", other.Name(), n.Name(), s.Term)
			} else if s.Leads {
				leaders[s.Term] = n
			}
		}
		return nil
	})
	c.NameMessages(nameRPC)
}

// nameRPC names a write of raft's TCP transport. A request begins with its type, and a response with an error.
func nameRPC(data []byte) string {
	var m struct {
		Term, PrevLogEntry, LastLog uint64
		Entries                     []struct{}
		Success, Granted            bool
	}
	requests := []string{"AppendEntries", "RequestVote", "InstallSnapshot", "TimeoutNow", "RequestPreVote"}
	if kind := int(data[0]); kind < len(requests) {
		if codec.NewDecoderBytes(data[1:], new(codec.MsgpackHandle)).Decode(&m) != nil {
			return ""
		}
		return fmt.Sprintf("%s term=%d after=%d entries=%d", requests[kind], m.Term, m.PrevLogEntry, len(m.Entries))
	}
	var problem string
	if d := codec.NewDecoderBytes(data, new(codec.MsgpackHandle)); d.Decode(&problem) != nil || d.Decode(&m) != nil {
		return ""
	}
	return fmt.Sprintf("Response term=%d last=%d ok=%t", m.Term, m.LastLog, m.Success || m.Granted)
}
