package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/search/campaign/gotest"
	"github.com/distkit/dist/internal/sweep/crash"
)

// Crashes checks that a store survives a crash at every point of a workload.
//
// It calls fill once on the node, and records its file operations in dist.Self(ctx).Dir(). fill
// calls [Ack] after each write that the store has acknowledged as durable. From the recording, Crashes
// builds the directories that a crash would leave before each file operation, after each Ack, and at
// the end, under these models:
//
//   - kill: the process is killed, and everything it wrote survives.
//   - power: a power failure that loses everything unsynced, as [dist.Node.PowerOff] does.
//   - names: a power failure that keeps all directory entries, but no unsynced data.
//   - torn: a power failure that loses only the last sectors (512 bytes) of the last write.
//   - reorder: a few random states in between: a prefix of the directory changes, a prefix of each
//     file's appends, and any of its overwritten blocks (4 KiB). The seed is fixed unless DIST_SEED is set.
//   - subsector: an append is torn near its start or its end, inside a sector. A disk tears only between
//     sectors, so this stands for a run with records of other sizes. A store that checks whole sectors may
//     reject such a state. So if the store survives the tears of that file at sector boundaries, a failure
//     under this model only skips the test.
//   - recovery: verify itself is recorded on some of these states, and crashed in the same ways. For that, it
//     has to pass twice in a row on one directory.
//
// After fill returns, the node is killed and restarted, so verify cannot find the old process's PID,
// locks or ports still in use.
//
// verify runs on each of these states, in a new process, at the same path. It receives the keys acknowledged before
// the crash, in order. It opens the store and returns an error if something is wrong. A write that was in progress
// should be absent or whole. A panic, an exit, a failure of [dist.T] and a hang count as errors. Up to 2*GOMAXPROCS
// calls run at once. If a call finds a port or a lock in use, the rest run one at a time.
//
// Crashes continues after a failure. It calls t.Errorf once for each symptom, with the operations
// before the crash, what was lost, and the command that verifies that state again. States with acknowledged
// writes come first. Crashes also fails the test if fill fails, acknowledges nothing or changes no file,
// if it calls Ack only after its last file operation, if verify passes even when the store's data is
// missing, and if -timeout leaves too little time.
//
// Two cases are only logged. One is a failure after a torn write while the store is being created in an
// empty directory, before the first sync and the first Ack: no data is at risk yet. The other is a store
// that passes only because ext4 persists names whose directory was not synced.
//
// fill and verify are node functions, as for [dist.Call]. Files that are in the directory before the call count as
// durable; afterwards the directory is as fill left it. Crashes has the same requirements as [dist.Node.PowerOff].
// The method comes from ALICE (Pillai et al., OSDI 2014).
func Crashes(t testing.TB, n *dist.Node, fill func(context.Context, struct{}) (struct{}, error), verify func(ctx context.Context, acked []string) (struct{}, error)) {
	t.Helper()
	runSweep(t, "Crashes", func(ctx context.Context) error {
		t.Helper()
		return crash.Crashes(ctx, t, crash.Store{Node: n, Fill: fill, Verify: verify})
	})
}

// DiskErrors checks that a store loses nothing that it acknowledges when one of its file operations fails. It takes the same
// functions as [Crashes], has the same requirements, and reports in the same way.
//
// It records fill once on the node, and then runs it many more times. In each run, one write, sync or change of a name fails.
// If there are too many of those, it takes a sample that covers all kinds of operation. [Only] selects among these errors:
//
//   - eio: the operation fails with EIO. As on Linux, no later sync writes the pages of a failed one.
//   - full: it fails with ENOSPC, and so do the next two operations that need space.
//   - short-write: half of the data is written, and the rest fails with ENOSPC.
//
// Each run has a new process, outside the cluster, and a copy of the directory from before the call. The store may go on, return
// errors, panic or exit. So fill should go on after a write that has failed, and merely not [Ack] it. The test fails as
// "not checked" if fill hangs, or returns the injected error in most runs. verify then runs on what a kill or a power
// failure would leave: soon after the error, and at the end. A write that has failed may or may not be present.
//
// One more case, named "restart", follows a failed sync: verify opens the store on what is left in the page cache, and the
// power fails after each [Ack] that verify calls. If your machines are rebooted after a disk error, leave this case out
// with Without("restart").
//
// Last, verify gets the same errors while it recovers from some crash states. It may fail then, but the next verify has to pass.
//
// If a crash alone makes verify fail in the same way, the report says so, and shows that crash instead of an error.
func DiskErrors(t testing.TB, n *dist.Node, fill func(context.Context, struct{}) (struct{}, error), verify func(ctx context.Context, acked []string) (struct{}, error), opts ...Option) {
	t.Helper()
	runSweep(t, "DiskErrors", func(ctx context.Context) error {
		t.Helper()
		o := collect(forDiskErrors, opts)
		noRestart := slices.Contains(o.without, restartAfterError)
		o.without = slices.DeleteFunc(o.without, func(name string) bool { return name == restartAfterError })
		ways, err := selectWays(fileop.Ways, o, "disk error")
		if err := cmp.Or(err, o.err); err != nil {
			return err
		}
		errs := crash.Errors{Ways: ways, NoRestart: noRestart, EvidenceItems: func(applies func(fileop.Way) bool) evidence.List {
			return evidenceOfWays(o, applies, "no file operation can fail in that way")
		}}
		return crash.DiskErrors(ctx, t, crash.Store{Node: n, Fill: fill, Verify: verify}, errs)
	})
}

// restartAfterError is the name by which Without leaves out the restarts of DiskErrors.
const restartAfterError = "restart"

// runSweep fails the test for the error of a sweep of crash states.
func runSweep(t testing.TB, name string, run func(context.Context) error) {
	t.Helper()
	ctx, cancel := gotest.SweepContext(t)
	defer cancel()
	if err := run(ctx); err != nil {
		if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
			err = fmt.Errorf("%w: %w", err, cause)
		}
		capture.Errorf(t, "explore.%s: %v", name, err)
	}
}

// Ack tells [Crashes] and [DiskErrors] that the store has acknowledged a write as durable: verify receives the key for
// every later crash point. Call it in fill, right after the write returns. A key is any string that
// lets verify check the write. Keys may repeat. verify may acknowledge its own writes: it then receives those keys too,
// after a second crash.
//
// Ack is ordered relative to the file operations, and safe for concurrent use. It does not sync anything.
// Outside of these sweeps it does nothing, so that fill can be called on its own.
func Ack(ctx context.Context, key string) {
	crash.Ack(key)
}
