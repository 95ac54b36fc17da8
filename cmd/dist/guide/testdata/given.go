// Package snippet declares what the Go snippets of the manual take for granted.
// TestSnippetsCompile type-checks each snippet together with this file. A snippet sees
// these imports unless it has its own, and may redeclare any of these names.
package snippet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
	"go.uber.org/goleak"
)

// The test and its cluster.
var (
	t            *testing.T
	f            *testing.F
	ctx          context.Context
	c, cluster   *dist.Cluster
	n            *dist.Node
	some, others []*dist.Node
	self         = dist.Self(ctx)
	h            *history.History[op, string]
	w            = workload.Register(t, c, connect)
)

// The reader's system under test.
type (
	Entry struct{ Key, Value string }
	Load  struct{}
	op    struct{ key, write string }
)

var (
	ErrNotLeader error

	addMember, removeMember func(context.Context, *dist.Node) error

	store, replica interface {
		Get(ctx context.Context, key string) (string, error)
		Put(ctx context.Context, key, value string) error
		Local(key string) string
	}
	cache interface {
		Get(key string) string
		Put(key, value string) error
		Len() int
	}
)

// The reader's functions that run on nodes, and their arguments.
var (
	start, startReplica func(context.Context, struct{}) (string, error)
	setDir              func(context.Context, string) (struct{}, error)
	load                func(context.Context, Load) (struct{}, error)

	dir         string
	in          Load
	base, first int
)

// The reader's helpers.
var (
	connect        func(*dist.Node) (workload.RegisterClient, error)
	leader         func(*dist.Cluster) func(context.Context) (*dist.Node, error)
	put            func(t testing.TB, n *dist.Node, key, value string)
	check          func(testing.TB, *dist.Cluster)
	work, verify   func(*dist.Node)
	fill           func(Load)
	serve          func(context.Context) error
	setUp, cleanUp func()
	newFakeCluster func() any
)

// Stand-ins for testify, which this module does not depend on.
var assert, require interface {
	Equal(t testing.TB, want, got any, msgAndArgs ...any)
	NoError(t testing.TB, err error, msgAndArgs ...any)
}
