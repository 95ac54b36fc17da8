package e2e_test

import (
	"testing"

	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

func TestBypass(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const links = "DIST_NETWORK_FAULTS=links"
	t.Run("open connections", func(t *testing.T) {
		e2e.NewRun(t, e2e.Suite, links+" DIST_NETWORK_TRACE=off", "-test.run=^TestBypassed$/open", "-test.v").Check(t, 1, `!--- PASS`, `!WRONG`,
			`cut .*: node-1 has a connection to node-2 .* not a declared port of node-2: add the port`,
			`reset .*: node-1 has a connection to node-2 .*ListenAddr`, `!node-2 has a connection`)
	})
	t.Run("brief traffic", func(t *testing.T) {
		if err := nettrace.Available(); err != nil {
			t.Skip(err)
		}
		e2e.NewRun(t, e2e.Suite, links, "-test.run=^TestBypassed$/brief", "-test.v").Check(t, 1, `!--- PASS`, `!WRONG`,
			`heal .*: node-1 has a connection to node-2`, `heal .*: node-1 has sent node-2 a datagram`,
			`cannot trust the result of TestBypassed/brief-delay.*\n.*bypass.* the links`, `cannot trust the result of TestBypassed/brief-bandwidth.*\n.*bypass.* the links`,
			`cannot trust the result of TestBypassed/brief-loss.*\n.*bypass.* the links`, `cannot trust the result of TestBypassed/brief-restarted.*\n.*bypass.* the links`)
	})
	t.Run("none", func(t *testing.T) {
		e2e.NewRun(t, e2e.Suite, links+" DIST_ACCEPT_GAPS=idle@TestNoBypass", "-test.run=^Test(NoBypass|SourceAddress)$", "-test.v").Check(t, 0, `PASS: TestNoBypass`, `TestSourceAddress dist.reason .*by links`, `PASS: TestSourceAddress`)
	})
}
