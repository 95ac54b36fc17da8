package copies

import (
	"bytes"
	"maps"
	"sync"

	"github.com/distkit/dist/internal/fault"
)

// This file finds out from traffic which clients the copies share. The values cannot tell: a client may be in a package variable.

// A line is the connections to one server through one copy's proxy. Both are numbered as the ends of links are.
type line struct{ proxy, server int }

// A visit is the traffic from the beginning of one request to the next call of a function of the test.
type visit struct {
	member int
	// sentID has the lines that have sent the id, and says for each whether its copy had no way to know that but shared memory.
	sentID map[line]bool
	// answered has the lines that have sent anything, and says for each whether a reply has followed. What has none may be the
	// end of the previous call, such as the closing of a statement.
	answered map[line]bool
}

// A usage records visits. The requests must not overlap meanwhile. It is safe for concurrent use.
type usage struct {
	mu      sync.Mutex
	on      bool
	visits  []visit
	current *visit // nil between visits
	id      string
	// told has the copies that have met the id, and says for each whether it was given that, by the test or by a server. A worker
	// is told of its job before it names that.
	told map[int]bool
}

// start forgets all visits, and records the next ones.
func (u *usage) start() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.on, u.visits, u.current = true, nil, nil
}

// stop returns the visits since start.
func (u *usage) stop() []visit {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.on, u.current = false, nil
	return u.visits
}

// beginVisit notes that a member gets a request.
func (u *usage) beginVisit(member int, id string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.on {
		return
	}
	if id != u.id {
		u.id, u.told = id, make(map[int]bool)
	}
	u.meet(member, true)
	u.current = &visit{member, make(map[line]bool), make(map[line]bool)}
	u.visits = append(u.visits, *u.current)
}

// endVisit notes that another function of the test begins.
func (u *usage) endVisit() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.current = nil
}

// meet notes how a copy has first met the id. u.mu is held.
func (u *usage) meet(proxy int, told bool) {
	if _, met := u.told[proxy]; !met {
		u.told[proxy] = told
	}
}

// note adds some bytes to the current visit, if there is one.
func (u *usage) note(l line, d fault.Direction, b []byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	v := u.current
	if v == nil || len(b) == 0 {
		return
	}
	isReply := d == fault.Replies
	if answered, asked := v.answered[l]; asked || !isReply {
		v.answered[l] = answered || isReply
	}
	if bytes.Contains(b, []byte(u.id)) {
		if u.meet(l.proxy, isReply); !isReply {
			v.sentID[l] = !u.told[l.proxy]
		}
	}
}

// minSightings is in how many visits a line has to work for another copy. Once may be a poll that happens to fall into a request.
const minSightings = 2

// mayShare reports whether a few visits give any reason to look for shared lines.
func mayShare(visits []visit) bool {
	for _, v := range visits {
		for l, answered := range v.answered {
			if l.proxy != v.member && (v.sentID[l] || answered && !v.answered[line{v.member, l.server}]) {
				return true
			}
		}
	}
	return false
}

// sharedLines returns the lines that carry the requests of other copies.
//
// If a server gets the id, that shows whose request it is. Otherwise, as under TLS, all traffic counts, and the line has to be the
// only one to its server that has any. Either way it has to be the same line each time, whereas workers take turns.
func sharedLines(visits []visit) map[line]bool {
	getsID := serversWithID(visits)
	sightings, rivals := make(map[line]int), make(map[line]bool)
	for _, v := range visits {
		for l, answered := range v.answered {
			isForeign := l.proxy != v.member
			if getsID[l.server] && !(isForeign && v.sentID[l]) || !getsID[l.server] && !answered {
				continue
			}
			if rivals[l] = true; isForeign {
				sightings[l]++
			}
		}
	}
	candidates := make(map[int]int) // by server
	for l := range rivals {
		candidates[l.server]++
	}
	maps.DeleteFunc(rivals, func(l line, _ bool) bool { return sightings[l] < minSightings || candidates[l.server] > 1 })
	return rivals
}

func serversWithID(visits []visit) map[int]bool {
	servers := make(map[int]bool)
	for _, v := range visits {
		for l := range v.sentID {
			servers[l.server] = true
		}
	}
	return servers
}

// hasOwnLine reports whether the requests of a member use a client that is not shared.
func hasOwnLine(visits []visit, member int, shared map[line]bool) bool {
	getsID := serversWithID(visits)
	for _, v := range visits {
		for l, answered := range v.answered {
			_, sentID := v.sentID[l]
			if v.member == member && l.proxy == member && !shared[l] && (sentID || answered && !getsID[l.server]) {
				return true
			}
		}
	}
	return false
}
