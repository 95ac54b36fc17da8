package kv

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
)

//dist:nodes=3 ports=http
func TestPartition(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)
	writer := client{c.Node(1)}

	c.Partition(c.Nodes()[:1], c.Nodes()[1:])
	brief, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	if writer.Put(brief, "key0", "hello") == nil {
		t.Error("a write succeeded without its owner")
	}

	c.Heal()
	if err := writer.Put(ctx, "key0", "hello"); err != nil {
		t.Errorf("after the partition: %v", err)
	}
}
