// Package snippet declares all that the Go snippets of the manual take for granted.
// TestSnippetsCompile type-checks each snippet together with this file and the other snippets
// of its page. A snippet sees these imports unless it has its own.
package snippet

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/stub"
	"github.com/distkit/dist/workload"
	"go.uber.org/goleak"
)

// The test and its cluster.
var (
	t   *testing.T
	ctx context.Context
	c   *dist.Cluster
	n   *dist.Node
)
