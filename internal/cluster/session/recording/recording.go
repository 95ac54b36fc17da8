package recording

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/node/functions"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/cluster/session/recording/watchdog"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/manager"
)

// A Recording holds the events and artifacts of a test binary's distributed tests, for people to read later. Its events stay in
// memory until their file is created, which happens once no test is waiting for the first cluster any more. A binary that keeps
// nothing has a nil Recording.
type Recording struct {
	events *events.Recorder
	logs   *events.Logs
	store  *artifacts.Store
	report *leaselog.Writer
	own    bool            // see NewOwn
	policy evidence.Policy // for the gaps of an own recording

	dumped sync.Map    // the tenants whose stacks have been kept
	leased atomic.Bool // a test has had a cluster
	keep   atomic.Bool // something has failed, or everything is kept

	opening sync.Once
	dir     string // set by opening; "": there is no directory, and err says why
	err     error

	describing sync.Once                     // writes facts.json
	facts      atomic.Pointer[config.Config] // the configuration of the first test whose artifacts are kept
}

// New begins a recording. It returns nil if the configuration keeps nothing.
func New(pkg string, c *config.Config, store *artifacts.Store, report *leaselog.Writer) *Recording {
	if c.Artifacts.Keep == "never" || c.Cluster.Mode == "off" {
		return nil
	}
	var args []string
	for _, a := range os.Args[1:] {
		if strings.HasPrefix(a, "-test.") { // other arguments may contain secrets
			args = append(args, a)
		}
	}
	r := &Recording{events: events.New(events.Header{Package: pkg, Args: args, Within: within(report)}), store: store, report: report}
	r.logs = events.NewLogs(r.events)
	return r
}

// Attach makes a manager record its events and the logs of its nodes in r.
func (r *Recording) Attach(m *manager.Manager) { m.Record(r.events, r.logs, functions.Show) }

// within identifies the run that this test binary belongs to. A run of distkit test has the same ID in all packages, even if it
// needs several go commands.
func within(r *leaselog.Writer) string {
	if run := r.Run(); run != "" {
		return run
	}
	if testflag.Value("paniconexit0") != "" {
		return "go-test-" + strconv.Itoa(os.Getppid())
	}
	return ""
}

// openDelay postpones creating the events file, so that a test has the CPU to itself just after it gets its cluster.
const openDelay = 10 * time.Millisecond

// OpenSoon creates the events file in the background, after openDelay.
func (r *Recording) OpenSoon() {
	if r != nil && !r.leased.Swap(true) {
		time.AfterFunc(openDelay, func() { r.open() })
	}
}

// open creates the run's directory and the events file on its first call, and returns the directory. An error here never fails a
// test.
func (r *Recording) open() (string, error) {
	r.opening.Do(func() {
		if r.dir, r.err = r.store.Dir(); r.err != nil {
			r.events.Close()
			return
		}
		r.events.Open(filepath.Join(r.dir, events.FileName)) // Note reports any error
		r.logs.Watch()
		r.report.Keeps(r.dir)
	})
	return r.dir, r.err
}

// Note returns a line that says where the artifacts are, or why there are none.
func (r *Recording) Note() string {
	dir, err := r.open()
	if err != nil {
		return "dist: no artifacts: " + err.Error()
	}
	text := "dist: artifacts: " + dir
	if err := r.events.Err(); err != nil {
		text += " (" + err.Error() + ")"
	}
	return text
}

// Dir is the directory of artifacts; "" if there is none.
func (r *Recording) Dir() string {
	if r == nil {
		return ""
	}
	dir, _ := r.open()
	return dir
}

// Print notes a line of a test's log.
func (r *Recording) Print(test, text string) {
	if r != nil {
		r.events.Add(events.Event{Kind: events.Print, Test: test, Text: text})
	}
}

// NotCovered records the gaps of a test.
func (r *Recording) NotCovered(test string, lines []string) {
	if r == nil {
		return
	}
	for _, line := range lines {
		r.events.Add(events.Gap(test, line))
	}
}

// Refused notes why a test has no cluster.
func (r *Recording) Refused(test string, err error) {
	if r == nil {
		return
	}
	e := events.Event{Kind: events.Diagnose, Test: test, Text: err.Error()}
	if d, ok := err.(*diagnostics.Diagnosis); ok {
		e.Code = string(d.Code)
	}
	outcome := events.Failed
	if u, ok := err.(*manager.Unavailable); ok {
		e.Code = string(u.Diagnosis.Code)
		if u.Skip() {
			outcome = events.Skipped
		}
	}
	r.events.Add(e)
	r.events.Add(events.Event{Kind: events.Test, Test: test, Outcome: outcome})
	if outcome == events.Failed {
		r.keep.Store(true)
		r.open()
	}
}

// stacksTime is how long the nodes of a failed test get to report their goroutine stacks.
const stacksTime = 500 * time.Millisecond

// Failing saves the state of a failed test's nodes that is available only while they run, such as their stacks. It returns the
// current positions of the functions that are still running on them.
func (r *Recording) Failing(h *tenant.Tenant, output []events.Event) (running []string) {
	r.logs.Sync() // the nodes' output so far comes before the test's messages
	r.recordSaid(h.ID, output)
	h.RecordPending()
	if _, err := r.open(); err != nil {
		return nil
	}
	if _, told := r.dumped.Swap(h, true); told {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), stacksTime)
	defer cancel()
	dumps := h.Dump(ctx, 0)
	if slices.ContainsFunc(dumps, func(d dump.Dump) bool { return d.Stacks != "" }) {
		r.store.Write(h.Test()+".stacks.txt", []byte(secret.Mask(string(watchdog.StacksFile(h.Lease, dumps)))))
	}
	var places []string
	nodes := make(map[string][]string) // by position: all nodes may be at the same position
	for _, d := range dumps {
		for _, s := range r.recordStuck(h, d) {
			where := s.String()
			if nodes[where] == nil {
				places = append(places, where)
			}
			if !slices.Contains(nodes[where], d.Node) {
				nodes[where] = append(nodes[where], d.Node)
			}
		}
	}
	for _, where := range places {
		running = append(running, strings.Join(nodes[where], ", ")+": "+where)
	}
	return running
}

// recordStuck records and returns the positions of the functions that are running on a node.
func (r *Recording) recordStuck(h *tenant.Tenant, d dump.Dump) []dump.Stuck {
	all := d.Stuck()
	for _, s := range all {
		r.events.Add(events.Event{
			Kind: events.Stuck, Test: h.Test(), Cluster: h.ID, Node: d.Node, What: s.Function, File: s.At, Reason: s.State, Text: s.String(),
		})
	}
	return all
}

// Hung saves whatever is available about a test just before -timeout terminates the test binary.
func (r *Recording) Hung(h *tenant.Tenant, dumps []dump.Dump) {
	for _, d := range dumps {
		r.recordStuck(h, d)
	}
	r.dumped.Store(h, true)
	h.RecordPending()
	r.keep.Store(true)
	r.Collect(h, false)
	saveHistories(h)
	r.logs.Sync()
	r.merge()
	r.describe(h.Request.Config)
}

// Collect keeps the logs of a lease's nodes, and their directories if dirs is set. The nodes have exited, but none of their files
// have been removed.
func (r *Recording) Collect(h *tenant.Tenant, dirs bool) (problems []error) {
	if _, err := r.open(); err != nil {
		return nil
	}
	for _, n := range h.Nodes {
		if n.Log() != "" {
			if _, err := r.store.CopyLog(h.Test()+"."+n.Name()+".log", n.Log()); err != nil && !errors.Is(err, os.ErrNotExist) {
				problems = append(problems, err)
			}
		}
		if dirs {
			if dir := n.DirName(); dir != "" {
				if _, err := r.store.CopyDir(h.Test()+"."+n.Name()+".dir", dir); err != nil {
					problems = append(problems, err)
				}
			}
		}
	}
	return problems
}

// Ended records a test's outcome, and reports whether its artifacts are certain to be kept. If the
// test is panicking, they are written at once: the process will not get to Close.
func (r *Recording) Ended(h *tenant.Tenant, outcome string, panicking bool) (kept bool) {
	if r == nil {
		return false
	}
	r.events.Add(events.Event{Kind: events.Test, At: r.events.Since(h.Began), Dur: time.Since(h.Began), Test: h.Test(), Cluster: h.ID, Outcome: outcome})
	r.dumped.Delete(h)
	defer leases.Delete(h.Scope)
	if outcome != events.Failed && h.Request.Config.Artifacts.Keep != "always" {
		return false
	}
	saveHistories(h)
	r.keep.Store(true)
	if r.facts.CompareAndSwap(nil, h.Request.Config) {
		go r.describe(h.Request.Config)
	}
	if panicking {
		r.describe(h.Request.Config)
		r.merge()
	}
	return !r.own
}

// describe writes facts.json for the first test that has failed. Later calls wait until it is written.
func (r *Recording) describe(c *config.Config) {
	r.describing.Do(func() { describeMachine(c, r.store) })
}

// merge writes the merged log of what is recorded so far.
func (r *Recording) merge() {
	file := r.events.File()
	if file == "" {
		return
	}
	rec, err := events.Open(file)
	if err != nil {
		return
	}
	var b bytes.Buffer
	rec.Merge(&b)
	r.store.Replace(events.MergedName, b.Bytes())
}

// Close ends the recording, and returns the directory if it is kept.
func (r *Recording) Close(code int) string {
	if r == nil {
		return ""
	}
	keep := r.keep.Load() || code != 0 && r.leased.Load()
	if keep {
		r.open()
	}
	r.opening.Do(func() {}) // nothing is created after this
	outcome := events.OK
	if code != 0 {
		outcome = events.Failed
	}
	if c := r.facts.Load(); c != nil {
		r.describe(c)
	}
	r.logs.Close()
	r.events.Add(events.Event{Kind: events.Run, Outcome: outcome})
	r.events.Close()
	switch {
	case r.dir == "":
	case keep:
		r.merge()
		artifacts.Prune(filepath.Dir(r.dir)) // even a few runs may be large, and sizes are not checked when a run begins
		return r.dir
	default:
		os.RemoveAll(r.dir)
	}
	return ""
}

// Schedule records the seed and the description of a schedule of faults.
func (r *Recording) Schedule(test string, seed uint64, text string) {
	if r != nil {
		r.events.Add(events.Event{Kind: events.Schedule, Test: test, Seed: seed, Text: text})
	}
}

// Operation records a client operation at which the history is not linearizable.
func (r *Recording) Operation(test string, client int, began time.Time, took time.Duration, in, out string) {
	if r != nil {
		r.events.Add(events.Event{
			Kind: events.Operation, At: r.events.Since(began), Dur: took, Test: test, What: "client " + strconv.Itoa(client), In: in, Out: out, Outcome: events.Failed,
		})
	}
}

// maxSaid limits how much of a test's log is recorded: this many of its first failures, and this many of its last messages.
const maxSaid = 200

// recordSaid records a test's messages.
func (r *Recording) recordSaid(cluster string, all []events.Event) {
	failures := 0
	for i, e := range all {
		if e.Outcome == events.Failed {
			failures++
		}
		if e.Decisive || e.Outcome == events.Failed && failures <= maxSaid || i >= len(all)-maxSaid {
			e.Cluster = cluster
			r.events.Add(e)
		}
	}
}
