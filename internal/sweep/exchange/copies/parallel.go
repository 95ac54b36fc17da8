package copies

import (
	"bytes"
	"fmt"
	"sync"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange"
)

// This file notices that parallel sweeps use one client. That leads through the proxy of only one of them, which then holds and
// breaks the other's exchanges, and closes the client under it.

const parallelRemedy = "have the function given to InProcess make a new client each time, and the request use only that one; or remove t.Parallel from those tests"

var (
	errParallel = fmt.Errorf("%w: two parallel sweeps share one client, such as a handle in a package variable: "+
		"a request of one has gone through the proxy of the other\n%s", exchange.ErrSetUp, parallelRemedy)
	errLikelyParallel = fmt.Errorf("%w: two parallel sweeps seem to share one client, such as a handle in a package variable: "+
		"a run has passed without any traffic through this sweep's proxies, while those of another sweep had some\n%s", exchange.ErrSetUp, parallelRemedy)
)

// running has the sweeps of this process that are under way. Its mutex also guards their fields.
var running = struct {
	sync.Mutex
	peers map[*peer]bool
}{peers: make(map[*peer]bool)}

// A peer is a sweep as the parallel ones see it.
type peer struct {
	abort     func(error)
	hasProxy  bool
	bystander bool // other sweeps have been found to share a client while this one ran

	// These are about its latest run.
	id        []byte
	told      map[*peer]bool // whose copies have got the id from a server, as the workers of a common queue do
	sent      bool           // its own proxies have carried a request
	overheard bool           // those of another sweep have
}

// join adds a sweep, until leave is called. abort ends it.
func (p *peer) join(abort func(error)) {
	running.Lock()
	defer running.Unlock()
	*p = peer{abort: abort, hasProxy: p.hasProxy}
	running.peers[p] = true
}

func (p *peer) leave() {
	running.Lock()
	defer running.Unlock()
	delete(running.peers, p)
}

// noteProxy notes that the test's function has called via.
func (p *peer) noteProxy() {
	running.Lock()
	defer running.Unlock()
	p.hasProxy = true
}

// noteID notes that a function of the test is called with an id.
func (p *peer) noteID(id string) {
	running.Lock()
	defer running.Unlock()
	if string(p.id) != id {
		p.id, p.told, p.sent, p.overheard = []byte(id), make(map[*peer]bool), false, false
	}
}

// noteTraffic gets the bytes that the sweep's proxies carry. It ends both sweeps if those have the id of another, which the copies
// can know only from that sweep's request.
func (p *peer) noteTraffic(d fault.Direction, b []byte) {
	running.Lock()
	defer running.Unlock()
	isRequest := d != fault.Replies && len(b) > 0
	if p.sent = p.sent || isRequest; !running.peers[p] {
		return
	}
	for other := range running.peers {
		if other == p || other.id == nil {
			continue
		}
		other.overheard = other.overheard || isRequest
		switch {
		case other.told[p] || !bytes.Contains(b, other.id):
		case isRequest:
			abortShared(errParallel, p, other)
		default:
			other.told[p] = true
		}
	}
}

// notePass notes that a run has passed. If it has used none of the sweep's proxies, it ends the sweep, which could see nothing.
// That is the only sign of a shared client where the traffic does not show the id, as under TLS.
func (p *peer) notePass() {
	running.Lock()
	defer running.Unlock()
	if p.hasProxy && !p.sent && p.overheard {
		abortShared(errLikelyParallel, p)
	}
}

// abortShared ends some sweeps. They close their client, which yet others may share. running is locked.
func abortShared(err error, peers ...*peer) {
	for p := range running.peers {
		p.bystander = true
	}
	for _, p := range peers {
		p.abort(err)
	}
}

// cause returns what may explain the failure of a run without a fault; "" if nothing does.
func (p *peer) cause() string {
	running.Lock()
	defer running.Unlock()
	if !p.bystander {
		return ""
	}
	return "parallel sweeps share one client, and this one may use it too: " + parallelRemedy
}
