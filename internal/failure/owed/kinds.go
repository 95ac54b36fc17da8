package owed

// A Kind is one row of the table.
type Kind struct {
	Name   string // one word; users write it in accept_gaps, so it can never change
	Missed string // for the manual: when an item is not met
	Remedy string // ends each line of the output

	// Required says that the user has asked for the items. An unmet one fails the test, and cannot be accepted.
	Required bool
	// SearchOnly says that only a search under DIST_EXPLORE owes the items, because a few trials may miss them by chance.
	SearchOnly bool
	// Advisory says that the gap fails a test only under DIST_STRICT=all. Set it for each new kind, which could otherwise fail an
	// unchanged test under DIST_STRICT=1.
	Advisory bool
}

// Option is owed by the functions that take options. [OptionItem] makes its items.
var Option = &Kind{
	Name: "option", Advisory: true,
	Missed: "An option has no effect, such as `Without` for a fault that is not a default, or `Except` with a text that no label contains.",
	Remedy: "correct the option, or remove it",
}

// What searches owe.
var (
	Begun = &Kind{
		Name: "begun", Required: true,
		Missed: "`distkit search` has ended before it began one of its searches, even if only on one shard.",
		Remedy: "search again, and leave time for all searches",
	}
	Action = &Kind{
		Name: "action", Required: true, SearchOnly: true,
		Missed: "An action is called, and never succeeds.",
		Remedy: "correct the action, or remove it",
	}
	Search = &Kind{
		Name: "search", SearchOnly: true,
		Missed: "A search in the source is skipped, skips most trials, needs a build tag, or has no result.",
		Remedy: "run the search on a machine, and with the build tags, that it needs",
	}
	Plan = &Kind{
		Name:   "plan",
		Missed: "A saved plan is not replayed, or not with every combination of values from newly added `Choose` calls, or one of its steps waits for a message that is no longer sent.",
		Remedy: "run, move or delete the plan",
	}
	Step = &Kind{
		Name: "step", Advisory: true,
		Missed: "A step of a shrunk plan has no effect in any try, so the plan may no longer test its failure.",
		Remedy: "the plan may no longer test its failure: correct the step, or delete the plan and search again",
	}
	Schedule = &Kind{
		Name: "schedule", Advisory: true,
		Missed: "A simulated plan passes, but [it needed a rare schedule](simulation.md#replays), which any edit can shift.",
		Remedy: "search again with DIST_EXPLORE=5m to see whether the bug is gone",
	}
	Simulation = &Kind{
		Name:   "simulation",
		Missed: "A test with `simulate` in its directive [has to run on real processes, or is skipped](simulation.md#what-cannot-be-simulated).",
		Remedy: "remove what prevents the simulation, or set DIST_SIMULATE=off to ask for real processes",
	}
	Faked = &Kind{
		Name: "faked", Advisory: true,
		Missed: "A simulated test passes, but uses [something that the model fakes](simulation.md#what-the-runtime-fakes), such as the count of allocations.",
		Remedy: "run the test without the simulation too",
	}
	Outage = &Kind{
		Name:   "outage",
		Missed: "No outage can outlast the `explore.Lease`: the allowed faults cause no outage, or the lease is too long to wait for on real processes.",
		Remedy: "allow pauses, and simulate a lease of over two minutes",
	}
	Fault = &Kind{
		Name:   "fault",
		Missed: "A kind of fault cannot be injected in this environment.",
		Remedy: "see go tool distkit doctor, or name the other faults with explore.Only",
	}
	Hit = &Kind{
		Name: "hit", SearchOnly: true,
		Missed: "A kind of fault that was drawn, or that you asked for, never [hits](fault-kinds.md#hits), or an action is never called.",
		Remedy: "search longer, or add work that the fault can hit",
	}
	Faultless = &Kind{
		Name: "faultless", SearchOnly: true, Advisory: true,
		Missed: "A search injects no fault.",
		Remedy: "call t.Faults while the system is at work, as between the start of a workload and its Check",
	}
	Undrawn = &Kind{
		Name: "undrawn", SearchOnly: true, Advisory: true,
		Missed: "A search ends before it has injected one of the default kinds of fault, targeted a `Role`, or outlasted the `Lease`. Faults of links, messages and disks count only if the nodes use those.",
		Remedy: "search longer",
	}
	Disk = &Kind{
		Name: "disk", SearchOnly: true,
		Missed: "No node writes to its own directory, so disk faults and power failures have nothing to break.",
		Remedy: "keep the data in the node's directory, or accept this gap for a system that has none",
	}
	Link = &Kind{
		Name: "link", SearchOnly: true,
		Missed: "The group under test never uses its links to another node.",
		Remedy: "dial the node's Addr, or list its group in the program's after",
	}
	Assertion = &Kind{
		Name: "assertion", SearchOnly: true,
		Missed: "A [`Sometimes` or `Reachable`](workloads.md#assertions-inside-a-program) never holds.",
		Remedy: "search longer, or add requests that make the assertion hold",
	}
	Cause = &Kind{
		Name: "cause", SearchOnly: true,
		Missed: "A failure counts as [known](plans.md#known-failures), although its trial has disk errors, damage or clock faults that the marked plan lacks.",
		Remedy: "fix the known bug, or search without its faults",
	}
)

// What workloads owe.
var (
	Method = &Kind{
		Name: "method", Required: true,
		Missed: "A method of an [adapter](workloads.md#adapters) never succeeds, not even after healing.",
		Remedy: "fix the adapter's method, or remove it if it is optional",
	}
	Request = &Kind{
		Name:   "request",
		Missed: "A [kind of custom request](workloads.md#custom-workloads), or a rarely called method, never succeeds.",
		Remedy: "fix the request, run longer, or return a rightful refusal as a result",
	}
	Node = &Kind{
		Name: "node", SearchOnly: true,
		Missed: "A node never answers a workload's clients.",
		Remedy: "check the dial function, or accept this gap for a standby",
	}
	Dial = &Kind{
		Name: "dial", Advisory: true,
		Missed: "A workload's dial function ignores its node, so the clients may all be talking to the same one.",
		Remedy: "connect to the Addr or URL of the node that the dial function gets, or accept this gap if the client chooses its node",
	}
	Lease = &Kind{
		Name:   "lease",
		Missed: "There is [no time](locks.md#leases) to test a lock's expiry, its renewal, or a release by a former owner.",
		Remedy: "use a shorter TTL, or raise -timeout and, for a TTL of over a minute, workload.Liveness",
	}
	Release = &Kind{
		Name:   "release",
		Missed: "No released lock is acquired again before it would have expired.",
		Remedy: "use a TTL that is much longer than a request takes",
	}
	Loss = &Kind{
		Name:   "loss",
		Missed: "A `Dequeue` without an answer [excuses a missing message](workloads.md#queues).",
		Remedy: "give the adapter a Receive method",
	}
	Size = &Kind{
		Name:   "size",
		Missed: "Publishing large values to a [stream](streams.md#the-clients) always fails, but not with `history.ErrNotDone`.",
		Remedy: "if the system limits the size of values, have Publish reject larger ones with history.ErrNotDone",
	}
)

// What ordinary tests and sweeps owe.
var (
	Idle = &Kind{
		Name:   "idle",
		Missed: "An ordinary test injects faults, and none of them hits. If it has network faults, disk faults or failpoints, one of those has to hit.",
		Remedy: "make the system work while a fault is active",
	}
	KeepAlive = &Kind{
		Name:   "keepalive",
		Missed: "A link is severed for 5 s or more where [TCP keep-alives](network.md#silent-peers) cannot fail, or a node loses power behind a blocked link that cannot leave connections half-open.",
		Remedy: `run the nodes as local processes with faults = "links", or accept this gap if nothing has to detect a silent peer`,
	}
	Server = &Kind{
		Name:   "server",
		Missed: "In `Exchanges` or `Interleavings`, the group dials a server that is not a node.",
		Remedy: "run the server as a node, or its handler with stub.Serve; for a server of your own, use explore.InProcess",
	}
	Exchange = &Kind{
		Name:   "exchange",
		Missed: "`explore.Except` leaves an exchange out. This gap is always accepted.",
		Remedy: "remove the exchange from explore.Except",
	}
	Unnamed = &Kind{
		Name:   "unnamed",
		Missed: "`Exchanges` cannot read a request's command, and so cannot inject an error reply.",
		Remedy: "restart the service before the sweep, and turn compression off",
	}
	Worker = &Kind{
		Name:   "worker",
		Missed: "`Exchanges` cannot tell whether a [worker](exchanges.md#workers) has recovered.",
		Remedy: "make sure that dist can restart the workers, that one of them can serve alone, and that explore.Lease is longer than a takeover; or sweep a group of one node",
	}
	Takeover = &Kind{
		Name: "takeover", Advisory: true,
		Missed: "In `Exchanges`, a run passes because [another worker](exchanges.md#workers) does the job of the one that was hit.",
		Remedy: "sweep one node or one process as well, or accept this gap if the service always has several workers",
	}
	Redelivery = &Kind{
		Name:   "redelivery",
		Missed: "`Exchanges` loses a worker's acknowledgment, and has no `explore.Lease` that says how long to wait for redelivery.",
		Remedy: "pass explore.Lease with the time after which the broker redelivers a message",
	}
	Encrypted = &Kind{
		Name:   "encrypted",
		Missed: "`Exchanges` or `Interleavings` leaves out encrypted exchanges that look like polls or pings.",
		Remedy: "turn TLS off in the test",
	}
	Opaque = &Kind{
		Name: "opaque", Advisory: true,
		Missed: "Because of TLS or an unknown protocol, `Exchanges` cannot inject error replies. Or, because of TLS, `Interleavings` has no sign that the requests compete.",
		Remedy: "turn TLS off in the test, as with sslmode=disable, or accept this gap",
	}
	Commit = &Kind{
		Name: "commit", Advisory: true,
		Missed: "In `Exchanges` or `Interleavings`, writes to PostgreSQL or MySQL are never committed, as under a test helper that rolls everything back.",
		Remedy: "let the service commit, without a transaction of the test around it; each run has a new id, so nothing has to be rolled back",
	}
	Rows = &Kind{
		Name: "rows", Advisory: true,
		Missed: "In `Exchanges`, none of the request's writes to PostgreSQL or MySQL matches a row. Those before its first exchange with the id, such as a login's, do not count.",
		Remedy: "create the data that the request changes in Before",
	}
	Conflict = &Kind{
		Name: "conflict", Advisory: true,
		Missed: "In `Interleavings`, neither request changes a server or a table that the other uses. Writes count as for `rows`.",
		Remedy: "give both requests the same data, create it in Before, and have a request return an error if it is rejected",
	}
	ID = &Kind{
		Name:   "id",
		Missed: "In `Exchanges` or `Interleavings`, no exchange of a request contains the id that dist gave your request function, and two requests do not visibly compete.",
		Remedy: "put the id into the request",
	}
	Limit = &Kind{
		Name: "limit", Advisory: true,
		Missed: "A [limit of size or count](exchanges.md#limits-of-size-and-count) cuts a sweep short.",
		Remedy: "sweep a request with fewer or smaller messages",
	}
	Retries = &Kind{
		Name: "retries", Advisory: true,
		Missed: "A service is still retrying when the way `repeated-error` stops injecting errors, so giving up is not tested.",
		Remedy: "pass explore.Lease with the time that its retries take, or accept this gap if they never end",
	}
	Order = &Kind{
		Name:   "order",
		Missed: "`Interleavings` cannot force an order, or has more of them than [its limit](interleavings.md#limits).",
		Remedy: "use shorter requests that do the same in each run, on a machine that is less busy",
	}
	Sender = &Kind{
		Name:   "sender",
		Missed: "`Interleavings` has only one node, and so cannot always tell which request an exchange belongs to.",
		Remedy: "sweep two nodes as well; keep this sweep for races within a node, such as for its connection pool",
	}
	Shared = &Kind{
		Name: "shared", Advisory: true,
		Missed: "The copies of `InProcess` [share a client or a lock](in-process.md#one-process), so a race that only replicas have may pass, or no copy can be killed.",
		Remedy: "give each copy its own clients and locks, or sweep nodes; accept this gap if the service runs as one process",
	}
	Stray = &Kind{
		Name:   "stray",
		Missed: "In `Interleavings`, a node of any group sends messages with the requests' id while it serves neither request, as an outbox relay or a worker does.",
		Remedy: "if the node's background work cannot race, name it in explore.Except; otherwise make it one of the two requests",
	}
	Together = &Kind{
		Name: "together", Advisory: true,
		Missed: "`Interleavings` has not [released two writes together](interleavings.md#races-inside-the-server) often enough, or has too many such pairs.",
		Remedy: "shorten the service's waits, such as PostgreSQL's deadlock_timeout, or name harmless writes in explore.Except",
	}
	Overlap = &Kind{
		Name: "overlap", Advisory: true,
		Missed: "`Interleavings` releases two writes together while the machine has no idle CPU, so they may not overlap in the server.",
		Remedy: "sweep again on a machine with two idle CPUs",
	}
	Late = &Kind{
		Name: "late", Advisory: true,
		Missed: "In `Exchanges` or `Interleavings`, the work for an id goes on when the next run has begun.",
		Remedy: "have the request function wait for the work that it starts, or name that work in explore.Except",
	}
	Transport = &Kind{
		Name: "transport", Advisory: true,
		Missed: "In `Exchanges` or `Interleavings`, the service uses [a connection or a file that dist cannot see into](exchanges.md#what-it-does-not-find).",
		Remedy: "reach a server by TCP from a node, or through via with explore.InProcess",
	}
	Unswept = &Kind{
		Name: "unswept", Advisory: true,
		Missed: "A test calls `explore.InProcess`, and never sweeps the result.",
		Remedy: "call its method Interleavings or Exchanges",
	}
	Tear = &Kind{
		Name:   "tear",
		Missed: "`Crashes` tears no write.",
		Remedy: "write and sync values of over 512 bytes, which cross a sector boundary",
	}
	Subsector = &Kind{
		Name:   "subsector",
		Missed: "In `Crashes`, `verify` fails only after [a tear within a sector](crashes.md#the-states).",
		Remedy: "values of other sizes may put a sector boundary at the tear: drop an incomplete last record, or accept this gap if the store checks whole sectors",
	}
	Recovery = &Kind{
		Name:   "recovery",
		Missed: "A sweep cannot [crash the recovery](crashes.md#the-recovery).",
		Remedy: "make verify pass twice in a row on one directory",
	}
	Verify = &Kind{
		Name:   "verify",
		Missed: "A storage sweep's `verify` passes even without the data that `fill` wrote.",
		Remedy: "have verify look up each acknowledged key",
	}
	Ack = &Kind{
		Name: "ack", Advisory: true,
		Missed: "A storage sweep's `fill` acknowledges several writes, all after its last file operation. A store that syncs only in `Close` would pass.",
		Remedy: "call explore.Ack as soon as each write returns, and write more after the first",
	}
	DiskError = &Kind{
		Name:   "error",
		Missed: "In `DiskErrors`, over a quarter of the operations chosen to fail do not recur when `fill` is rerun; or after an injected error `fill` hangs, or usually gives up.",
		Remedy: "make fill do the same in each run, and go on after an error without returning any, not even that of Close",
	}
)

// Table has all kinds, in the order of docs/reference/gaps.md, whose table is generated from it.
var Table = []*Kind{
	Begun, Action, Method,
	Option, Search, Plan, Step, Schedule, Simulation, Faked, Outage, Fault, Hit, Faultless, Undrawn, Disk, Link, Assertion, Cause,
	Request, Node, Dial, Lease, Release, Loss, Size,
	Idle, KeepAlive, Server, Exchange, Unnamed, Worker, Takeover, Redelivery, Encrypted, Opaque, Commit, Rows, Conflict, ID,
	Limit, Retries, Order, Together, Overlap, Sender, Shared, Stray, Late, Transport, Unswept,
	Tear, Subsector, Recovery, Verify, Ack, DiskError,
}

// unknown stands for the kinds in the result of a later release. They may be required, so they do not pass.
var unknown = &Kind{Required: true, Remedy: "upgrade github.com/distkit/dist, which does not know this kind of item"}

func kindOf(i Item) *Kind {
	for _, k := range Table {
		if k.Name == i.Kind {
			return k
		}
	}
	return unknown
}
