package evidence

import "slices"

// A Kind is a kind of evidence. What follows if it is missing depends on the [Cause] of each item, not on the kind.
type Kind struct {
	Name   string // one word; users write it in accept_gaps
	Missed string // for the manual: when an item is not met
	Remedy string // ends each line of the output
}

// What any test with faults has to exercise.
var (
	Fault = &Kind{
		Name:   "fault",
		Missed: "A kind of fault cannot be injected here. That fails a test which names it, unless `optional` or `unavailable = \"skip\"` applies.",
		Remedy: "see go tool distkit doctor, or leave it out with explore.Without",
	}
	Faultless = &Kind{
		Name:   "faultless",
		Missed: "A search injects no fault, or the result of `explore.InProcess` is never swept.",
		Remedy: "in a search, call t.Faults while the system is at work; with InProcess, call Interleavings or Exchanges",
	}
	Idle = &Kind{
		Name:   "idle",
		Missed: "No fault [hits](fault-kinds.md#hits) anything. If a test without a search has network faults, disk faults or failpoints, one of those has to hit, unless a node at a faulty link serves the test meanwhile. If a search breaks the links of nodes with ports, something has to use them.",
		Remedy: "make the system work while a fault is active",
	}
	Unready = &Kind{
		Name:   "unready",
		Missed: "A node that was started with `NoWait` does not become ready, although all nodes run and no active fault can hinder it.",
		Remedy: "see its log, or stop it before the test ends",
	}
	Unstarted = &Kind{
		Name:   "unstarted",
		Missed: "A test without a search passes a function to `Serve`, but all of its nodes are late, and it starts none.",
		Remedy: "call Start on a node or on the cluster, or make fewer nodes late",
	}
	Hit = &Kind{
		Name:   "hit",
		Missed: "A kind of fault that `Only` or `Also` names never hits.",
		Remedy: "add work that the fault can hit, or do not name it",
	}
	Bypass = &Kind{
		Name:   "bypass",
		Missed: "An [embedded node](../embedded.md#what-a-fault-cannot-reach) gets past a fault: through a channel, a client that it shares, a server that the test has constructed, or a file outside its directory.",
		Remedy: "docs/embedded.md says what a fault cannot reach",
	}
	Check = &Kind{
		Name:   "check",
		Missed: "An [`Always` or `Converges`](../searching.md#observations) never runs: at all, with two nodes, with some node, or after a fault.",
		Remedy: "make the nodes answer the observation; for Converges, leave them without a fault for the duration that you pass to it",
	}
	Load = &Kind{
		Name:   "load",
		Missed: "One of dist's timeouts expires again and again on an [overloaded](tests.md#overload) machine, or most trials are lost to the machine.",
		Remedy: "run fewer tests at once, as with go test -p=1",
	}
)

// What searches have to exercise.
var (
	Search = &Kind{
		Name:   "search",
		Missed: "Most trials cannot be checked. Or `distkit search` skips a search in the source, cannot build it, or gets no result from it.",
		Remedy: "run the search to its end, on a machine and with the build tags that it needs",
	}
	Plan = &Kind{
		Name:   "plan",
		Missed: "A saved plan is not replayed, or not with every combination of values from newly added `Choose` calls, or one of its steps has no effect in any try.",
		Remedy: "correct or move the plan, or delete it and search again",
	}
	Known = &Kind{
		Name:   "cause",
		Missed: "A failure counts as [known](plans.md#known-failures), although its trial has disk errors, damage or clock faults that the marked plan lacks.",
		Remedy: "fix the known bug, or search without its faults",
	}
	Action = &Kind{
		Name:   "action",
		Missed: "An action is never called, or never succeeds, not even on the healed cluster.",
		Remedy: "correct the action, or remove it",
	}
	Outage = &Kind{
		Name:   "outage",
		Missed: "No outage outlasts the `explore.Lease`: the allowed faults cause none, or the lease is too long to wait for on real processes.",
		Remedy: "allow pauses, and simulate the test if the lease is over two minutes",
	}
	Disk = &Kind{
		Name:   "disk",
		Missed: "A search names disk faults or power failures, and no node writes to its own directory.",
		Remedy: "keep the data in the node's directory, or name other faults",
	}
	Link = &Kind{
		Name:   "link",
		Missed: "In a search, a group has no traffic with any other, so no partition can cut it off.",
		Remedy: `make sure that the test's requests reach that group during Faults, and by its Addr; if it is not to be partitioned, pass explore.Without("partition")`,
	}
	Assertion = &Kind{
		Name:   "assertion",
		Missed: "In a search, a [`Sometimes` or `Reachable`](workloads.md#assertions-inside-a-program) never holds.",
		Remedy: "search longer, or add requests that make the assertion hold",
	}
)

// What workloads have to exercise.
var (
	Request = &Kind{
		Name:   "request",
		Missed: "A method of an [adapter](workloads.md#adapters), or a [kind of custom request](workloads.md#custom-workloads), never succeeds. That fails the test if it has had enough calls on the healed cluster. A search with its own `history` clients has this gap if they never write and read after healing.",
		Remedy: "fix the request or keep making it, remove the method if it is optional, or return an expected rejection as a result, not an error",
	}
	Size = &Kind{
		Name:   "size",
		Missed: "Publishing large values to a `workload.Stream` always fails, but not with `history.ErrNotDone`.",
		Remedy: "if the system limits the size of values, have Publish reject larger ones with history.ErrNotDone",
	}
	Dial = &Kind{
		Name:   "dial",
		Missed: "A workload's dial function ignores its node, so the clients may all be talking to the same one.",
		Remedy: "connect to the Addr or URL of the node that the dial function gets, or pass workload.AnyNode if the client chooses its node",
	}
	Lease = &Kind{
		Name:   "lease",
		Missed: "The expiry, renewal or release of a `workload.Lock` is not tested. That fails the test if the TTL is too long for `Check` to wait for.",
		Remedy: "use a TTL that is much longer than a request takes, and well below -timeout; for one of over a minute, raise workload.Liveness",
	}
)

// What Exchanges and Interleavings have to exercise.
var (
	Server = &Kind{
		Name:   "server",
		Missed: "A swept service uses a TCP server that is not a node, or reaches one without `via` in a test that is not parallel.",
		Remedy: "run the server as a node or with stub.Serve, pass its address through via with explore.InProcess, or name the address in explore.Except",
	}
	Opaque = &Kind{
		Name:   "opaque",
		Missed: "Because of TLS or compression, a sweep cannot read some exchanges.",
		Remedy: "turn TLS and compression off in the test, as with sslmode=disable, and connect only once the sweep has begun; or leave the error replies out with explore.Without",
	}
	Worker = &Kind{
		Name:   "worker",
		Missed: "`Exchanges` cannot tell whether a [worker](exchanges.md#workers) has recovered.",
		Remedy: "make sure that dist can restart the workers, that one of them can serve alone, and that explore.Lease is longer than a takeover; or sweep a group of one node",
	}
	Redelivery = &Kind{
		Name:   "redelivery",
		Missed: "`Exchanges` loses a worker's acknowledgment, sees no redelivery within three seconds, and has no `explore.Lease` that says how long to wait.",
		Remedy: "pass explore.Lease with the time after which the broker redelivers a message",
	}
	Commit = &Kind{
		Name:   "commit",
		Missed: "A sweep's writes to PostgreSQL or MySQL are never committed, as under a test helper that rolls everything back.",
		Remedy: "let the service commit, without a transaction of the test around it; each run has a new id, so nothing has to be rolled back",
	}
	Rows = &Kind{
		Name:   "rows",
		Missed: "In `Exchanges`, none of the request's writes to PostgreSQL or MySQL matches a row. Those before its first exchange with the id, such as a login's, do not count.",
		Remedy: "create the data that the request changes in Before",
	}
	Conflict = &Kind{
		Name:   "conflict",
		Missed: "In `Interleavings`, neither request changes any data. Writes count as for `rows`.",
		Remedy: "give both requests the same data, create it in Before, and have a request return an error if it is rejected",
	}
	ID = &Kind{
		Name:   "id",
		Missed: "A swept request ignores the id that dist gives it, has no `Before`, and makes the same writes with the same replies in each run.",
		Remedy: "put the id into the request, or renew its data in Before",
	}
	Order = &Kind{
		Name:   "order",
		Missed: "`Interleavings` cannot force an order, or cannot make [two writes overlap](interleavings.md#races-inside-the-server) often enough.",
		Remedy: "use short requests that do the same in each run, on a machine with two idle CPUs",
	}
	Late = &Kind{
		Name:   "late",
		Missed: "In a sweep, the work for an id goes on when the next run has begun, although dist has waited for it.",
		Remedy: "have the request function wait for the work that it starts, or name that work in explore.Except",
	}
)

// What Crashes and DiskErrors have to exercise.
var (
	Verify = &Kind{
		Name:   "verify",
		Missed: "A storage sweep's `verify` passes even without the data that `fill` wrote. Or the check of another sweep only returns nil.",
		Remedy: "look at the data that was written",
	}
	Ack = &Kind{
		Name:   "ack",
		Missed: "A storage sweep's `fill` acknowledges several writes, all after its last file operation. A store that syncs only in `Close` would pass.",
		Remedy: "call explore.Ack as soon as each write returns, and write more after the first, or after the first batch",
	}
	Recovery = &Kind{
		Name:   "recovery",
		Missed: "A sweep cannot [crash the recovery](crashes.md#the-recovery).",
		Remedy: "make verify pass twice in a row on one directory",
	}
	Subsector = &Kind{
		Name:   "subsector",
		Missed: "A storage sweep's `verify` fails only after [a tear within a sector](crashes.md#the-states). That fails the test unless real tears of that file have passed.",
		Remedy: "other values may put a sector boundary at the tear: have the store drop an incomplete last record; if it checks whole sectors, write values of over 512 bytes, and accept the skip that remains",
	}
	DiskError = &Kind{
		Name:   "error",
		Missed: "In `DiskErrors`, over a quarter of the operations chosen to fail do not recur when `fill` is rerun; or after an injected error `fill` hangs, or usually gives up.",
		Remedy: "make fill do the same in each run, give its writes a deadline, and go on after an error without returning any, not even that of Close",
	}
)

// Table has all kinds, in the order of docs/reference/gaps.md, whose table is generated from it.
var Table = []*Kind{
	Fault, Faultless, Idle, Unready, Unstarted, Hit, Bypass, Check, Load,
	Search, Plan, Known, Action, Outage, Disk, Link, Assertion,
	Request, Size, Dial, Lease,
	Server, Opaque, Worker, Redelivery, Commit, Rows, Conflict, ID, Order, Late,
	Verify, Ack, Recovery, Subsector, DiskError,
}

// Lookup returns the kind with a name, or nil.
func Lookup(name string) *Kind {
	if i := slices.IndexFunc(Table, func(k *Kind) bool { return k.Name == name }); i >= 0 {
		return Table[i]
	}
	return nil
}
