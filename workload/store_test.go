package workload_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

// store is the data of a node.
var store = struct {
	sync.Mutex
	values, previous map[string]string
	lists            map[string][]int
	items            []string // a set, or a queue
	requests         int
}{values: map[string]string{}, previous: map[string]string{}, lists: map[string][]int{}}

type request struct {
	Do, Bug, Key, Old, Value string
	Ops                      []workload.Op
}

type response struct {
	Value string
	Items []string
	Ops   []workload.Op
}

func serve(_ context.Context, r request) (out response, _ error) {
	s := &store
	s.Lock()
	defer s.Unlock()
	s.requests++
	bug := func(name string) bool { return r.Bug == name && s.requests%5 == 0 }
	switch r.Do {
	case "get":
		if out.Value = s.values[r.Key]; bug("stale read") {
			out.Value = s.previous[r.Key]
		}
	case "put", "cas":
		if r.Do == "cas" && r.Bug == "no swap" {
			return out, errors.New("no such command")
		}
		if r.Do == "put" || s.values[r.Key] == r.Old {
			s.previous[r.Key], s.values[r.Key], out.Value = s.values[r.Key], r.Value, "swapped"
		}
	case "add":
		if bug("corrupt") {
			r.Value += "?"
		}
		if !bug("lose") {
			s.items = append(s.items, r.Value)
		}
	case "items":
		out.Items = slices.Clone(s.items)
	case "take":
		if len(s.items) > 0 {
			if out.Value = s.items[0]; !bug("duplicate") {
				s.items = s.items[1:]
			}
		}
	case "snapshot":
		for _, op := range r.Ops {
			out.Ops = append(out.Ops, workload.Op{List: slices.Clone(s.lists[op.Key])})
		}
	case "commit": // of the snapshot in the Lists; the first committer wins
		for _, op := range r.Ops {
			if len(op.List) != len(s.lists[op.Key]) && !(op.Read && r.Bug == "write skew") {
				return response{Value: "conflict"}, nil
			}
		}
		for _, op := range r.Ops {
			if !op.Read && !bug("lose") {
				s.lists[op.Key] = append(s.lists[op.Key], op.Value)
			}
		}
	case "exit":
		os.Exit(3)
	case "panic":
		panic("out of cheese")
	}
	return out, nil
}

// An adapter implements the client interfaces of all workloads. It sends every request to the
// primary, regardless of its node.
type adapter struct {
	primary *dist.Node
	bug     string
}

// dial returns the dial function of an adapter, as any of the interfaces. The adapter calls its primary on purpose, so the function
// has to show that it knows its node.
func dial[C any](a any) func(*dist.Node) (C, error) {
	return func(n *dist.Node) (C, error) {
		n.Name()
		return a.(C), nil
	}
}

func (a adapter) call(ctx context.Context, r request) (response, error) {
	r.Bug = a.bug
	return dist.Call(ctx, a.primary, serve, r)
}

func (a adapter) Get(ctx context.Context, key string) (string, error) {
	r, err := a.call(ctx, request{Do: "get", Key: key})
	return r.Value, err
}

func (a adapter) Put(ctx context.Context, key, value string) error {
	_, err := a.call(ctx, request{Do: "put", Key: key, Value: value})
	return err
}

func (a adapter) CompareAndSwap(ctx context.Context, key, old, new string) (bool, error) {
	r, err := a.call(ctx, request{Do: "cas", Key: key, Old: old, Value: new})
	return r.Value == "swapped", err
}

func (a adapter) Add(ctx context.Context, element string) error {
	_, err := a.call(ctx, request{Do: "add", Value: element})
	return err
}

func (a adapter) Elements(ctx context.Context) ([]string, error) {
	r, err := a.call(ctx, request{Do: "items"})
	return r.Items, err
}

func (a adapter) Enqueue(ctx context.Context, message string) error { return a.Add(ctx, message) }

func (a adapter) Dequeue(ctx context.Context) (string, error) {
	r, err := a.call(ctx, request{Do: "take"})
	return r.Value, err
}

func (a adapter) Transact(ctx context.Context, ops []workload.Op) error {
	snapshot, err := a.call(ctx, request{Do: "snapshot", Ops: ops})
	if err != nil {
		return fmt.Errorf("%w: %w", history.ErrNotDone, err)
	}
	for i := range ops {
		ops[i].List = snapshot.Ops[i].List
	}
	if r, err := a.call(ctx, request{Do: "commit", Ops: ops}); err != nil {
		return err
	} else if r.Value == "conflict" {
		return history.ErrNotDone
	}
	for i, op := range ops {
		for _, earlier := range ops[:i] {
			if !earlier.Read && earlier.Key == op.Key {
				ops[i].List = append(ops[i].List, earlier.Value)
			}
		}
	}
	return nil
}

// A replicated adapter also stores the set on a backup node. Only the backup has the bug.
type replicated struct {
	adapter
	backup adapter
	own    *dist.Node
}

func (r replicated) Add(ctx context.Context, element string) error {
	ctx = context.WithoutCancel(ctx) // a timeout between the two writes would leave the nodes apart for good
	if err := r.backup.Add(ctx, element); err != nil {
		return err
	}
	return r.adapter.Add(ctx, element)
}

func (r replicated) State(ctx context.Context) (uint64, string, error) {
	items, err := adapter{primary: r.own}.Elements(ctx)
	return uint64(len(items)), fmt.Sprint(len(strings.Join(items, "")), " bytes"), err
}

// A judge is a testing.TB that captures failures and cleanups for the test to inspect.
type judge struct {
	testing.TB
	mu             sync.Mutex
	failures, logs strings.Builder
	cleanups       []func()
}

func (j *judge) Errorf(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	fmt.Fprintf(&j.failures, format+"\n", args...)
}

func (j *judge) Logf(format string, args ...any) { fmt.Fprintf(&j.logs, format+"\n", args...) }
func (j *judge) Cleanup(f func())                { j.cleanups = append(j.cleanups, f) }

// want ends the test, and checks that its failures contain all of parts, or that it passed if parts
// is empty.
func (j *judge) want(parts ...string) {
	j.TB.Helper()
	for _, f := range slices.Backward(j.cleanups) {
		f()
	}
	got := j.failures.String()
	j.TB.Logf("%s%s", &j.logs, got)
	if len(parts) == 0 && got != "" {
		j.TB.Error("it has failed")
	}
	for _, part := range parts {
		if !strings.Contains(got, part) {
			j.TB.Errorf("the failure lacks %q", part)
		}
	}
	if n := strings.Count(got, "\n"); n > 25 && !strings.Contains(got, "panicked") {
		j.TB.Errorf("the failure has %d lines", n)
	}
}
