package gauntlet

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/workload"
)

// A cell is one test that a user might have written, of one system under one condition.
type cell struct {
	Bug       string // lose, stale, deadlock or crash; "" for a correct store
	Rare      bool   // it strikes only once, so no rerun repeats it
	Condition string
	Workload  string
	Search    bool // otherwise the test kills the node by hand

	// With a Moment, the system is the server of mortalTrial or serviceTrial instead.
	Moment, Way string
	Program     string // "": a served function

	Plan     string        // steps to replay three times, instead of a search
	Load     load.State    // to assume; 0: it is measured
	Liveness time.Duration // 0: the default
	Dir      string        // for the markers of first
}

// envCell has the cell that TestSubject runs, as JSON.
const envCell = "GAUNTLET_CELL"

// election is how long a store refuses clients under a slow first election: longer than a workload waits
// at its start.
const (
	opTimeout = 300 * time.Millisecond
	election  = 3 * opTimeout
)

// first reports whether no process of the cell has called it with this name before.
func (c cell) first(name string) bool { return os.Mkdir(filepath.Join(c.Dir, name), 0o700) == nil }

func givenCell(t *testing.T) cell {
	var c cell
	if json.Unmarshal([]byte(os.Getenv(envCell)), &c) != nil {
		t.Skip("other tests run this one")
	}
	load.Assumed = c.Load
	return c
}

// TestSubject runs only as a child of the other tests.
//
//dist:nodes=2
func TestSubject(t *testing.T) {
	c := givenCell(t)
	if c.Moment != "" {
		explore.Run(t, c.mortalTrial)
		return
	}
	if !c.Search {
		cluster, w := c.begin(t)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // a full disk may have ended the store
		defer cancel()
		w.Await(1)(ctx)
		cluster.Node(0).Kill()
		cluster.Node(0).Restart(t.Context())
		if err := c.started(t.Context(), cluster.Node(0)); err != nil {
			t.Fatal(err)
		}
		w.Check()
		return
	}
	explore.Run(t, func(t *explore.T) {
		cluster, w := c.begin(t)
		restarted, noteRestart := context.WithCancel(t.Context())
		defer noteRestart()
		options := []explore.Option{explore.Only("kill"), explore.Started(func(ctx context.Context, n *dist.Node) error {
			defer noteRestart()
			if c.Condition == "never starts" || c.Condition == "fails to start once" && restarted.Err() == nil {
				return errors.New("no quorum")
			}
			return c.started(ctx, n)
		})}
		switch c.Condition {
		case "fails to start once": // a step that overlaps the restart, however slow that is
			options = append(options, explore.Action("linger", func(ctx context.Context, _ *dist.Node) error {
				select {
				case <-restarted.Done():
				case <-ctx.Done():
				}
				return ctx.Err()
			}))
		case "failing action":
			options = append(options, explore.Action("compact", func(context.Context, *dist.Node) error { return errors.New("busy") }))
		}
		t.Faults(cluster, options...)
		w.Check()
		c.mishap(t)
	})
}

func (c cell) started(ctx context.Context, n *dist.Node) error {
	_, err := dist.Call(ctx, n, start, c)
	return err
}

// begin starts the store and its clients.
func (c cell) begin(t testing.TB) (*dist.Cluster, clients) {
	size := 1
	if c.Condition == "standby" || c.Condition == "silent node" {
		size = 2
	}
	cluster := dist.Require(t, dist.Nodes(size))
	if _, err := dist.CallAll(t.Context(), cluster, start, c); err != nil {
		t.Fatal(err)
	}
	opts := []workload.Option{workload.Timeout(opTimeout), workload.Clients(4)}
	if c.Liveness > 0 {
		opts = append(opts, workload.Liveness(c.Liveness))
	}
	var w clients
	switch c.Workload {
	case "register":
		w = workload.Register(t, cluster, dialer[workload.RegisterClient](c), opts...)
	case "history":
		w = c.record(t, cluster)
	case "append":
		w = workload.Append(t, cluster, workload.StrictSerializable, dialer[workload.AppendClient](c), opts...)
	case "queue":
		w = workload.Queue(t, cluster, workload.ExactlyOnce, dialer[workload.QueueClient](c), opts...)
	case "stream":
		w = workload.Stream(t, cluster, workload.NoGaps, dialer[workload.StreamClient](c), opts...)
	case "lock":
		w = workload.Lock(t, cluster, workload.Leased, ttl, dialer[workload.LockClient](c), opts...)
	case "custom":
		w = workload.Custom(t, cluster, counter, dialer[workload.CustomClient[bool, int]](c), opts...)
	default:
		dial := dialer[workload.SetClient](c)
		if c.Condition == "silent node" {
			dial = c.dialProxy(cluster.Node(0))
		}
		w = workload.Set(t, cluster, dial, opts...)
	}
	if c.Condition == "full disk" { // another job uses it up
		if f, err := os.CreateTemp("", "filler"); err == nil { // truncating an earlier one would free its space
			f.Write(make([]byte, smallDisk))
			f.Close()
		}
	}
	return cluster, w
}

// mishap ends the first trial, or each one, with what is hard to bring about on time.
func (c cell) mishap(t testing.TB) {
	if c.Rare && c.Bug == "" && !c.first("mishap") {
		return
	}
	switch c.Condition {
	case "timeout":
		dist.Eventually(t, time.Millisecond, testing.TB.Fail)
	case "near -timeout":
		if c.Load == load.Starved {
			<-t.Context().Done()
		}
	case "empty history":
		history.Linearizable[int](history.New[int, int](t), nil, nil)
	case "known failure":
		t.Error(finding.New(finding.Violation, "accepted").Text("as always"))
	case "port taken":
		capture.Errorf(t, "%v", diagnostics.Diagnose(diagnostics.Failure{Code: diagnostics.AddrInUse}))
	}
}
