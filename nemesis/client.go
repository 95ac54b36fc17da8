package nemesis

import (
	"fmt"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// LostReplies delivers the test's requests to the targets, but drops their replies. Undoing it
// resets the test's connections to them. See [dist.Link.Replies].
func LostReplies(v Victims) Fault {
	return ofClient("lost replies", "lose the replies of %s", v, func(targets, client []string) fault.Op {
		return fault.Op{Kind: fault.Sever, Nodes: targets, Peers: client}
	})
}

// CutClient cuts the test off from the targets, in both directions. Data sent in the meantime
// arrives when the fault is undone, possibly after the sender has given up. See [dist.Client].
func CutClient(v Victims) Fault {
	return ofClient("cut client", "cut the client off from %s", v, bothWays(fault.Cut, fault.Args{}))
}

// SlowClient delays traffic between the test and the targets, in each direction, by delay plus a
// random duration of up to jitter. See [dist.Client].
func SlowClient(delay, jitter time.Duration, v Victims) Fault {
	name := fmt.Sprintf("delay the client's links to %%s by %v to %v", delay, delay+jitter)
	return ofClient("slow client", name, v, bothWays(fault.Delay, fault.Args{Delay: delay, Jitter: jitter}))
}

// ofClient returns a fault on the links between the client and the targets. The targets' names
// replace the %s in name.
func ofClient(what, name string, v Victims, op func(targets, client []string) fault.Op) Fault {
	return builtin(func(s *Scene) (Strike, error) { return s.links(what, name, v, []string{fault.ClientName}, op) })
}
