package workload

import (
	"fmt"
	"strings"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/evidence"
)

const (
	// Only the first paddedValues values are padded, or a long run would fill the disk.
	paddedValues = 2000
	maxPadded    = 8 << 10 // bytes
	padByte      = "x"
	// sizeFailures is how often a node has to fail a padded value, and then accept a short one, before the size is blamed.
	sizeFailures = 3
)

// A padder chooses the sizes of a stream's values. Padding fills the buffers between the system and a slow watcher.
//
// Servers limit the size of a value, so the padder halves it until one is acknowledged. From then on the size is fixed, and
// a refusal counts against the system. The zero padder pads nothing.
type padder struct {
	filler   string
	size     int  // in bytes, of the next padded value
	accepted bool // a value of that size was acknowledged
	nodes    map[string]sizeTest
	tooLarge oplog.Op // the failure that last lowered the size
	// sizes is indexed by value. It is an array so that Perform can read one element while Next writes another.
	sizes [paddedValues + 1]int
}

// A sizeTest tells a size limit from an outage of one node, by alternating between padded and short values.
type sizeTest struct {
	failure *oplog.Op     // if set, it is the turn of short values
	since   time.Duration // when the turn began; earlier calls prove nothing
	strikes int
}

func (p *padder) enable() {
	p.filler, p.size, p.nodes = strings.Repeat(padByte, maxPadded), maxPadded, make(map[string]sizeTest)
}

// vary fixes the size of each value. The user has vouched for them, so there is no limit to find.
func (p *padder) vary(s sizes) {
	p.filler = strings.Repeat(padByte, s.limit)
	for v := range p.sizes {
		p.sizes[v], _ = s.draw(oplog.Value(v))
	}
}

// choose sets the size of a new value that is published on a node.
func (p *padder) choose(v oplog.Value, node string) {
	if p.size > 0 && v <= paddedValues && (p.accepted || p.nodes[node].failure == nil) {
		p.sizes[v] = p.size
	}
}

func (p *padder) sizeOf(v oplog.Value) int {
	if v < 0 || v > paddedValues {
		return 0
	}
	return p.sizes[v]
}

// pad returns what follows the text of a value.
func (p *padder) pad(v oplog.Value, text string) string {
	return p.filler[:max(p.sizeOf(v)-len(text), 0)]
}

// settled reports whether the size is final.
func (p *padder) settled() bool { return p.accepted || p.size == 0 }

// observe learns from a publish that has ended.
func (p *padder) observe(op *oplog.Op) {
	if p.settled() {
		return
	}
	size, ok, test := p.sizeOf(op.Steps[0].Value), op.Outcome == oplog.OK, p.nodes[op.Node]
	switch {
	case ok && size >= p.size:
		p.size, p.accepted = size, true
	case op.Call < test.since:
	case size == p.size && test.failure == nil:
		p.nodes[op.Node] = sizeTest{failure: new(*op), since: op.Return, strikes: test.strikes}
	case !ok || test.failure == nil:
	case test.strikes+1 < sizeFailures:
		p.nodes[op.Node] = sizeTest{since: op.Return, strikes: test.strikes + 1}
	default:
		p.size, p.tooLarge = p.size/2, *test.failure
		clear(p.nodes)
	}
}

// evidenceItems returns an unmet item if large values have failed in a way that may be a bug, and not a limit.
func (p *padder) evidenceItems(*oplog.Log, func(*oplog.Op) bool) evidence.List {
	failure := p.tooLarge
	for _, test := range p.nodes {
		if !p.accepted && test.strikes > 0 && test.failure != nil { // slow failures may never lower the size
			failure = *test.failure
		}
	}
	switch {
	case p.accepted && p.size == maxPadded:
		return evidence.List{evidence.Size.Met("")}
	case failure.Steps == nil || !failure.MayGoOn():
		return nil
	}
	why := fmt.Sprintf("values padded to %d bytes always failed, unlike short ones (last error: %s)", p.sizeOf(failure.Steps[0].Value), failure.Error)
	return evidence.List{evidence.Size.Unmet("", evidence.Always, why)}
}
