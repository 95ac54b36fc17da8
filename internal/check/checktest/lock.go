package checktest

import (
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
)

// A Lock describes a lock server with fencing tokens. If its model allows, it revokes leases at random.
type Lock struct {
	Model  string
	Skewed bool // its clock is ahead now and then
	Seed   uint64
}

const ttl = 100 * time.Millisecond

type locks struct {
	Lock
	*world
	ops    int // clients stop after this many operations
	owners oplog.Value
	leases [5]lease
	skew   time.Duration
}

type lease struct {
	owner  oplog.Value
	token  uint64
	expiry time.Duration // on the server's clock
}

// History returns a history of a little more than n operations.
func (d Lock) History(n int) *oplog.Log {
	k := &locks{Lock: d, world: newWorld("lock", d.Model, d.Seed), ops: n}
	k.log.TTL = ttl
	for range 8 {
		k.next()
	}
	k.run()
	k.healed, k.now = true, k.now+2*ttl
	for name := range k.leases {
		k.acquire(name)
	}
	k.run()
	return &k.log
}

func (k *locks) next() {
	if k.Skewed && k.skew == 0 && k.unlucky(200) {
		k.skew, k.log.Skews = ttl, append(k.log.Skews, oplog.Fault{From: k.now, To: k.now + ttl})
		k.after(ttl, func() { k.skew = 0 })
	}
	if len(k.log.Ops) < k.ops {
		k.acquire(k.IntN(len(k.leases)))
	}
}

func (k *locks) acquire(name int) {
	k.owners++
	k.request(oplog.Step{Func: oplog.Acquire, Key: oplog.Value(name), Value: k.owners}, k.serve, k.goOn)
}

// goOn decides what a client does after an operation.
func (k *locks) goOn(op oplog.Op) {
	step := op.Steps[0]
	if holds := step.Func == oplog.Renew || step.Func == oplog.Acquire && op.Outcome == oplog.OK; !holds || k.unlucky(20) {
		k.next()
		return
	}
	step.Func, step.Position = []oplog.Func{oplog.Renew, oplog.Release}[k.IntN(2)], 0
	k.after(k.delay(), func() { k.request(step, k.serve, k.goOn) })
}

func (k *locks) serve(step *oplog.Step) {
	l, now := &k.leases[step.Key], k.now+k.skew
	if now >= l.expiry || k.Model == check.Revocable && k.unlucky(20) {
		l.owner = 0
	}
	switch mine := l.owner == step.Value; {
	case step.Func == oplog.Acquire && l.owner == 0:
		*l = lease{step.Value, l.token + 1, now + ttl}
		step.Position = l.token
	case step.Func == oplog.Acquire:
		step.Func = oplog.AcquireMiss
	case step.Func == oplog.Renew && mine:
		l.expiry = now + ttl
	case step.Func == oplog.Renew:
		step.Func = oplog.RenewMiss
	case mine:
		l.owner = 0
	}
}
