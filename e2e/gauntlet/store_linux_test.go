package gauntlet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

// A store is the system under test: lists by key, on the first node, with a log that survives kills.
// Its bug, if it has one, begins with a restart, and is such that any client notices.
type store struct {
	cell
	standby bool
	since   time.Time

	log    *os.File
	lists  map[string][]string
	frozen map[string][]string // what a stale store reads
	buggy  bool
	calls  int
}

// A request is a transaction.
type request []struct{ Do, Key, Value string }

var (
	served     = make(chan *store, 1) // holds this node's store once it has started
	errRefused = errors.New("refused")
)

// start starts the store of a node.
func start(ctx context.Context, c cell) (struct{}, error) {
	self := dist.Self(ctx)
	s := &store{cell: c, standby: self.Index() > 0, lists: make(map[string][]string)}
	file := filepath.Join(self.Dir(), "log")
	old, err := os.ReadFile(file)
	if err != nil {
		s.since = time.Now()
	} else if marker := filepath.Join(self.Dir(), "buggy"); c.Bug != "" && !s.standby {
		c.first("restarted")
		s.buggy = exists(marker) || (!c.Rare || c.first("bug")) && os.Mkdir(marker, 0o700) == nil
	}
	for line := range strings.Lines(string(old)) {
		var r request
		if sum, text, _ := strings.Cut(line, " "); !strings.HasSuffix(line, "\n") { // torn by a kill
			os.Truncate(file, int64(len(old)-len(line)))
		} else if sum != checksum(text) || json.Unmarshal([]byte(text), &r) != nil {
			return struct{}{}, errors.New("the log is damaged")
		}
		apply(s.lists, r)
	}
	s.frozen = clone(s.lists)
	if s.buggy && c.Bug != "crash" {
		c.first("struck")
	}
	if s.log, err = os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600); err == nil {
		served <- s
	}
	return struct{}{}, err
}

func checksum(text string) string { return fmt.Sprint(crc32.ChecksumIEEE([]byte(text))) }

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func clone(lists map[string][]string) map[string][]string {
	copied := make(map[string][]string)
	for key, list := range lists {
		copied[key] = slices.Clone(list)
	}
	return copied
}

// apply returns what each step has read.
func apply(lists map[string][]string, r request) (read [][]string) {
	read = make([][]string, len(r))
	for i, step := range r {
		switch list := lists[step.Key]; step.Do {
		case "read":
			read[i] = list
		case "put":
			lists[step.Key] = []string{step.Value}
		case "append":
			lists[step.Key] = append(list, step.Value)
		case "length":
			read[i] = []string{strconv.Itoa(len(list))}
		case "tail":
			after, _ := strconv.Atoi(step.Value)
			read[i] = list[min(after, len(list)):]
		case "acquire", "renew", "release":
			lists[step.Key], read[i] = applyToLock(list, step.Do, step.Value)
		case "take":
			n := min(len(list), 1)
			read[i], lists[step.Key] = list[:n], list[n:]
		}
	}
	return read
}

// execute runs on a node.
func execute(ctx context.Context, r request) ([][]string, error) {
	var s *store
	select {
	case s = <-served:
		defer func() { served <- s }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	s.calls++
	if s.Workload == "lock" { // the log has to replay in the same way
		r[0].Value += fmt.Sprint(" ", time.Now().UnixMilli())
	}
	switch {
	case s.standby, s.Condition == "slow election" && time.Since(s.since) < election, s.Condition == "unwrapped errors" && s.calls%10 == 0:
		return nil, errRefused
	case !s.buggy:
	case s.Bug == "lose":
		return apply(make(map[string][]string), r), nil
	case s.Bug == "stale":
		return apply(clone(s.frozen), r), nil
	case s.Bug == "deadlock":
		<-ctx.Done()
		return nil, ctx.Err()
	case s.Bug == "crash":
		s.first("struck")
		log.Fatal("fatal: corrupt index")
	}
	text, _ := json.Marshal(r)
	if _, err := fmt.Fprintf(s.log, "%s %s\n", checksum(string(text)+"\n"), text); err != nil {
		log.Fatalf("fatal: %v", err)
	}
	return apply(s.lists, r), nil
}

// A client is the adapter of all workloads.
type client struct {
	cell
	node *dist.Node
}

func (c client) do(ctx context.Context, r request) ([][]string, error) {
	read, err := dist.Call(ctx, c.node, execute, r)
	if err != nil && strings.HasSuffix(err.Error(), errRefused.Error()) && c.Condition != "unwrapped errors" {
		err = fmt.Errorf("%v: %w", errRefused, history.ErrNotDone)
	}
	return read, err
}

func (c client) one(ctx context.Context, do, key, value string) ([]string, error) {
	read, err := c.do(ctx, request{{do, key, value}})
	if err != nil {
		return nil, err
	}
	return read[0], nil
}

func (c client) Get(ctx context.Context, key string) (string, error) {
	list, err := c.one(ctx, "read", key, "")
	return strings.Join(list, ""), err
}

func (c client) Put(ctx context.Context, key, value string) error {
	_, err := c.one(ctx, "put", key, value)
	return err
}

func (c client) Add(ctx context.Context, element string) error {
	_, err := c.one(ctx, "append", "", element)
	return err
}

func (c client) Elements(ctx context.Context) ([]string, error) { return c.one(ctx, "read", "", "") }

func (c client) Enqueue(ctx context.Context, message string) error { return c.Add(ctx, message) }

func (c client) Dequeue(ctx context.Context) (string, error) {
	list, err := c.one(ctx, "take", "", "")
	if len(list) > 0 && c.Condition == "lost answer" && c.first("answer") {
		return "", errors.New("connection reset")
	}
	return strings.Join(list, ""), err
}

func (c client) Transact(ctx context.Context, ops []workload.Op) error {
	r := make(request, len(ops))
	for i, op := range ops {
		if r[i].Do, r[i].Key, r[i].Value = "append", op.Key, strconv.Itoa(op.Value); op.Read {
			r[i].Do = "read"
		}
	}
	read, err := c.do(ctx, r)
	for i, list := range read {
		for _, text := range list {
			n, _ := strconv.Atoi(text)
			ops[i].List = append(ops[i].List, n)
		}
	}
	return err
}

func dialer[C any](c cell) func(*dist.Node) (C, error) {
	return func(n *dist.Node) (C, error) { return any(client{c, n}).(C), nil }
}
