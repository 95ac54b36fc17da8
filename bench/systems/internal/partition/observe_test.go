//go:build systems

package partition

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// TestInvariants is TestSearch with observations.
//
//dist:nodes=1 group=ctl ports=tcp simulate
//dist:nodes=3 group=broker ports=tcp
func TestInvariants(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, observe) })
}

// A view is a Status without the embedded struct, so that the report follows each field. The controller has only a State.
type view struct {
	Version, Epoch, Leader, Watermark int
	ISR                               []int
	Hash                              string
}

// observe checks the committed records and the ISR, and names the frames.
func observe(c *dist.Cluster) {
	ctl, brokers := c.Group("ctl").Node(0), c.Group("broker")
	views := dist.Observe(c, "partition", func(ctx context.Context, n *dist.Node) (view, error) {
		if n == ctl {
			return ask[view](ctx, n, time.Second, opStatus, none{})
		}
		return ask[view](ctx, n, time.Second, opStatus, true)
	})
	hashes := make(map[int]string) // by watermark
	views.Always("committed records never change", func(seen map[*dist.Node]view) error {
		for _, n := range brokers.Nodes() {
			v, ok := seen[n]
			if !ok {
				continue
			}
			if hash, known := hashes[v.Watermark]; known && hash != v.Hash {
				return fmt.Errorf("the first %d records of %s differ from those committed before, whose hash was %s", v.Watermark, n.Name(), hash)
			}
			hashes[v.Watermark] = v.Hash
		}
		return nil
	})
	views.Converges("the ISR has the brokers that reach the controller", 4*RequestTimeout, func(seen map[*dist.Node]view) error {
		var reached []int
		for i, n := range brokers.Nodes() {
			if _, ok := seen[n]; ok {
				reached = append(reached, i)
			}
		}
		isr := seen[ctl].ISR // empty on a side without the controller
		canLead := func(i int) bool { return slices.Contains(isr, i) }
		if slices.ContainsFunc(reached, canLead) && !slices.Equal(isr, reached) {
			return fmt.Errorf("the ISR is %v, and not %v", isr, reached)
		}
		return nil
	})
	c.NameMessages(nameFrame)
}

// nameFrame returns the code and the body of a frame.
func nameFrame(frame []byte) string {
	codes := []string{"OK", "Error", "NotLeader", "Heartbeat", "AlterISR", "Transfer", "Produce", "Fetch", "Consume", "Status"}
	if len(frame) < 5 || int(frame[4]) >= len(codes) {
		return ""
	}
	return codes[frame[4]] + " " + strings.ReplaceAll(string(frame[5:]), `"`, "")
}
