package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/runtime/diagnostics"
)

// resetTime is how long a server may take to answer a reset. A server that gives an unexpected answer usually keeps the
// connection open, and so looks like a slow server until the timeout.
const resetTime = 10 * time.Second

// request resets a node as the send and expect of HAProxy's tcp-check do. Running a command in a container costs 60 ms, and some
// images have no command that could do the reset.
func (s *Spec) request(ctx context.Context) error {
	r, begin := s.Program.Reset, time.Now()
	asking, cancel := context.WithTimeout(ctx, resetTime)
	defer cancel()
	addr := s.node().Listen[r.Port]
	conn, err := (&check{dialer: s.dialer()}).dial(asking, addr)
	if err == nil {
		defer conn.Close()
		if _, err = io.WriteString(conn, r.Send); err == nil {
			err = expect(conn, regexp.MustCompile(r.Expect))
		}
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	}
	return &engine.Error{Failure: diagnostics.Failure{
		Phase: diagnostics.PhaseCall, Code: diagnostics.ProgramReset, Op: "reset " + s.node().Name, Node: s.node().Name, Name: s.Program.Name,
		Image: s.Program.Image, Err: err, Elapsed: time.Since(begin), Details: []string{fmt.Sprintf("sent to %s: %.200q", addr, r.Send)},
	}}
}

// expect reads until the data so far matches pattern. It reads at most maxAnswer bytes.
func expect(r io.Reader, pattern *regexp.Regexp) error {
	answer := make([]byte, 0, maxAnswer)
	for {
		n, err := r.Read(answer[len(answer):maxAnswer])
		if answer = answer[:len(answer)+n]; pattern.Match(answer) {
			return nil
		}
		if err != nil || len(answer) == maxAnswer {
			return fmt.Errorf("the answer %.200q does not match %s", answer, pattern)
		}
	}
}
