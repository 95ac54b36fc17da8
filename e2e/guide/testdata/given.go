// Package snippet declares all that the Go snippets of the manual take for granted.
// TestSnippetsCompile type-checks each snippet together with this file and the other snippets
// of its page. A snippet sees these imports unless it has its own.
package snippet

import (
	"context"
	"testing"

	"github.com/distkit/dist"
)

// The test and its cluster.
var (
	t   *testing.T
	ctx context.Context
	c   *dist.Cluster
	n   *dist.Node
)
