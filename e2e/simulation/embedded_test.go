//go:build linux && (amd64 || arm64)

package simulation

import (
	"testing"

	"github.com/distkit/dist/internal/testenv/e2e"
)

var embedded = e2e.Tests("testdata/embedded")

// The fixture checks each fault from the side of its victim.
func TestEmbeddedNodes(t *testing.T) {
	newProject(t, embedded).run(".", "DIST_SIMULATE=twice DIST_STRICT=all", 0,
		`--- PASS: TestNothingCrossesAPartition/method `, `--- PASS: TestDeadInstanceAcknowledgesNothing`, `--- PASS: TestSearch`, `!not covered`,
		`--- PASS: TestLateNodeWaitsForStart `, `--- PASS: TestStartRefusesSettings `, `--- PASS: TestSignalIsRefused `,
		`--- PASS: TestMoveWithoutPorts `, `--- PASS: TestMove `, `--- PASS: TestSendUnderFaults/receiver_paused `, `--- PASS: TestNamesDecideNothing `)
}

func TestEmbeddedNodesOnRealGo(t *testing.T) {
	newProject(t, embedded).run(".", "DIST_SIMULATE=off", 0, `--- PASS: TestWithoutFaults`, `--- SKIP: TestRestart`, `--- SKIP: TestNemesis`, `--- SKIP: TestFaultInASubtest/isolated`,
		`kill_test.go:\d+: dist: kill node-1: the faults of embedded nodes need a simulation`, `the test has embedded nodes, but DIST_SIMULATE is off`,
		`isolate member-1: the faults of embedded nodes need a simulation`, `\nPASS\n`)
}

// A start, a signal and a move count as faults, so they skip the test before they can be refused.
func TestStartsOfEmbeddedNodesOnRealGo(t *testing.T) {
	newProject(t, embedded).run("^Test(LateNode|StartRefuses|SignalIsRefused|Move)", "DIST_SIMULATE=off", 0,
		`--- SKIP: TestLateNodeWaitsForStart `, `--- SKIP: TestStartRefusesSettings `, `--- SKIP: TestSignalIsRefused `,
		`--- SKIP: TestMoveWithoutPorts `, `--- SKIP: TestMove `,
		`start node-2: the faults of embedded nodes need a simulation`,
		`send SIGHUP to node-1: the faults of embedded nodes need a simulation`,
		`move node-2: the faults of embedded nodes need a simulation`)
}

func TestFlawedTestsOfEmbeddedNodes(t *testing.T) {
	p := newProject(t, embedded)
	for flaw, want := range map[string][]string{
		"fatal":                 {`no configuration`, `cannot start node-1`, `!the test goes on`},
		"error":                 {`cause: +Embed: no configuration`, `!the test goes on`},
		"blocks":                {`node-1 is stuck: the closure of Embed`, `flawed_test.go:\d+ \+`},
		"panic":                 {`the test goes on`, `node-2 had exited`, `it panicked: a bug`},
		"panic-in-run":          {`node-2 had exited`, `it panicked: a bug`},
		"overflow":              {`the test goes on`, `node-2 had exited`, `stack overflow`},
		"clock":                 {`embedded nodes share the clock`},
		"outside":               {`not checked: .* the server of node-1 sends to node-2 as the test at ways.go:\d+, called from flawed_test.go:\d+: allocate the server inside`},
		"restarted-outside":     {`not checked: .* a server of the test has the address of node-1`},
		"outside-killed":        {`not checked: .* the server of node-1 sends to node-2 as the test`},
		"on-no-node":            {`not checked: .* node-1 sends to a server that is on no node, and listens at server.go:\d+ as the nodes do`},
		"stop-without-cleanup":  {`node-1 has no cleanup, so a stop only ends its context`, `!note:`},
		"local-service":         {`connection refused`, `a simulation cannot reach servers on this machine`},
		"certificate":           {`the simulated date is 2030-01-01: to change it`},
		"nil-future":            {`a call into node-1 has returned nil, because that is down .* Node.Run`, `!nil pointer`},
		"old-inbox":             {`not checked: .* node-1 uses a channel of its dead instance`},
		"never-embedded":        {`not checked: .* a fault hits node-3, which has no server`},
		"moved-out":             {`not checked: .* a fault hits node-1, whose server has been started again by the test.s own code`},
		"replaced-outside":      {`not checked: .* a fault hits node-1, which has no socket or file open`},
		"relay-of-test":         {`not checked: .* node-1 sends to node-2 through a connection or a goroutine of the test`},
		"relay-of-node":         {`not checked: .* node-1 reaches a goroutine of node-3 through a channel`},
		"channel":               {`not checked: .* node-1 reaches a goroutine of node-2 through a channel at ways.go`},
		"channel-and-assertion": {`after 1 seed:\s+\S+ not checked: .* node-1 reaches a goroutine of node-2 through a channel`},
		"buffer":                {`not checked: .* node-1 reaches a goroutine of node-2 through a sync.Cond at ways.go`},
		"values":                {`not checked: .* the server of node-2 sends to node-3 as the test at ways.go`},
		"peer":                  {`not checked: .* node-1 calls a method of an object of node-2 at server.go:\d+.* dist.Send`},
		"dead-peer":             {`not checked: .* node-1 calls a method of an object of node-2`},
		"paused-peer":           {`not checked: .* node-1 calls a method of an object of node-2`},
		"old-instance":          {`not checked: .* a server that the restart of node-1 has replaced still answers at .* dist.Embed`},
		"never-resumed":         {`the test hangs`, `a call into node-1 waits for Resume, which nobody has called`},
		"global":                {`Reuse of exported var name`, `package variables survive the restart`},
		"program":               {`started another program`, `move that step to a test without faults`},
		"leak":                  {`1 goroutines have leaked`, `\(\*Server\).Pipe`},
		"wrong-sender":          {`not checked: .* node-1 sends to node-3 in the name of node-2 at send_test.go`},
		"simulator-crash":       {`a bug of dist.s simulator`, `!DIST-NODE`},
		"no-spare":              {`none of the 3 nodes is embedded and still free`},
		"error-of-all":          {`cannot start node-2`, `no configuration`, `!the test goes on`},
		"old-listener":          {`not checked: .* node-1 uses a socket that was closed`},
		"tempdir":               {`not checked: .* node-1 syncs \S+/log at server.go:\d+.* Node.Dir`},
	} {
		p.run("TestFlawed", "FLAW="+flaw, 1, want...)
	}
}

func TestSearchOfEmbeddedNodes(t *testing.T) {
	p := newProject(t, embedded)
	p.run("TestSearch", "BUG=1 DIST_EXPLORE_SHRINK=1m", 1, `an acknowledged value is lost`, `1 step`, `power off`)
	p.run("TestSearch/^[0-9a-f]{8}$", "BUG=1", 1, `an acknowledged value is lost`)
	p.run("TestSearch/^[0-9a-f]{8}$", "", 0, `--- PASS: TestSearch/[0-9a-f]{8}`)
}

func TestSearchOfATransportInMemory(t *testing.T) {
	newProject(t, embedded).run("TestSearchOfSend", "BUG=1 DIST_EXPLORE=2m DIST_EXPLORE_SHRINK=1m", 1, `a deposit has been made twice`, `reply to Deposit from node to node is lost`)
}

func TestEmbeddedNodesWithoutFaults(t *testing.T) {
	p := newProject(t, embedded)
	p.run("^TestNo(GoroutineAtFirst|LeakWithoutFaults)$", "ALONE=1", 0, `--- PASS: TestNoGoroutineAtFirst`, `--- PASS: TestNoLeakWithoutFaults`, `!simulated`)
	p.run("^TestProgramAndTodaysDate$", "", 0, `--- PASS: TestProgramAndTodaysDate`, `!simulated`)
	p.run("^TestMembersAreAddedOneByOne$", "CI=true", 0, `--- PASS: TestMembersAreAddedOneByOne/third`)
}

func TestFaultsThatDistgenHasNotSeen(t *testing.T) {
	p := newProject(t, embedded)
	for _, name := range []string{"TestUnseenFault", "TestUnseenFaultInASubtest", "TestUnseenFaultInParallel", "TestUnseenFaultOfNetworkAndDisk"} {
		p.run("^"+name+"$", "", 0, `(?s)runs again in a simulation.*the kill has hit.*--- PASS: `+name+" ")
	}
	p.run("^TestUnseenFaultInAParallelSubtest$", "ALONE=1", 1, `too late for a simulation: add the word simulate`)
}
