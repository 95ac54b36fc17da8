package session

import (
	"context"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/session/recording/watchdog"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/stack"
)

// Watch asks a test's nodes what they are doing shortly before deadline, when -timeout terminates the test binary, and passes the
// answer to log unless the test is over by then. Stop the timer when the lease ends.
func (s *Session) Watch(h *tenant.Tenant, deadline time.Time, over func() bool, log func(string)) *time.Timer {
	after, answer, quit := watchdog.Schedule(s.start, deadline, time.Now(), h.Size())
	return time.AfterFunc(after, func() {
		begin := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), answer)
		defer cancel()
		dumps := h.Dump(ctx, quit)
		if over() {
			return
		}
		for i, n := range h.Nodes {
			if dumps[i].Stacks != "" { // the other dumps have their logs
				dumps[i].Log = engine.Tail(n.Log(), watchdog.LogLines)
			}
		}
		own := string(stack.All())
		text := fmt.Sprintf("dist: %s is still running %v before -timeout expires; state of its nodes (collected in %v):\n%s",
			h.Test(), time.Until(deadline).Round(time.Millisecond), time.Since(begin).Round(time.Millisecond), watchdog.Describe(dumps, h.Blockers(), own))
		text += s.keepStacks(h, dumps)
		rec := s.recordingOf(h)
		if rec == nil {
			log(text)
			return
		}
		log(text + "\n" + rec.Note())
		rec.Hung(h, dumps) // last: on a busy machine there may be no time left for this
	})
}

// keepStacks saves the stacks of a test's nodes as an artifact, and returns the text for the test's log.
func (s *Session) keepStacks(h *tenant.Tenant, dumps []dump.Dump) string {
	return s.shared.keep(h.Test()+".stacks.txt", h.Request.Config.Artifacts.Keep, watchdog.StacksFile(h.Lease, dumps))
}
