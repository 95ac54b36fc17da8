package explore_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	crashsweep "github.com/distkit/dist/internal/sweep/crash"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/testenv"
)

//dist:nodes=1
func TestPassSaysIfNothingWasTorn(t *testing.T) {
	t.Parallel()
	for store, untorn := range map[string]bool{"a long write": false, "a short write": true} {
		t.Run(store, func(t *testing.T) {
			r := sweep(t, store)
			r.wantOutcome(outcome{})
			if log := strings.Join(r.logs, "\n"); strings.Contains(log, "none with a write torn") != untorn {
				t.Errorf("the log is:\n%s", log)
			}
		})
	}
}

//dist:nodes=1
func TestDiskErrorWithoutTargetIsNotChecked(t *testing.T) {
	testenv.NeedExtended(t)
	r := &result{TB: t}
	explore.DiskErrors(r, nodeWith(t, "one byte"), fill, verify, explore.Only("eio", "short-write"))
	r.want(`^not checked: .*no file operation can fail in that way.*\[hit:short-write\]`)
}

// An unskipped is a result whose gaps do not skip the real test. It needs a name of its own for that.
type unskipped struct{ *result }

func (u unskipped) Name() string { return u.result.Name() + "/sweep" }
func (unskipped) SkipNow()       {}

// writesOnce returns a store that makes one write of some bytes, and misses only a write that it has acknowledged.
func writesOnce(name string, size int) store {
	verify := func(_ context.Context, acked []string) error {
		if data, _ := os.ReadFile("log"); len(data) < size*len(acked) {
			return errors.New("lost")
		}
		return nil
	}
	return store{name: name, verify: verify, fill: func(_ context.Context, ack func(int)) {
		f := must(os.OpenFile("log", os.O_CREATE|os.O_WRONLY|os.O_SYNC, 0o600))
		defer f.Close()
		must(f.WriteString(strings.Repeat("x", size)))
		ack(0)
	}}
}

// compact moves data that was there before.
func compact(ctx context.Context, _ struct{}) (none struct{}, _ error) {
	check(os.Chdir(dist.Self(ctx).Dir()))
	check(os.Rename("old", "new"))
	fsync(".")
	explore.Ack(ctx, "compacted")
	return none, nil
}

func verifyCompacted(ctx context.Context, _ []string) (none struct{}, _ error) {
	check(os.Chdir(dist.Self(ctx).Dir()))
	if !exists("old") && !exists("new") {
		return none, errors.New("both are lost")
	}
	return none, nil
}

// toggle creates and removes a file in turn.
func toggle(ctx context.Context, _ struct{}) (none struct{}, _ error) {
	check(os.Chdir(dist.Self(ctx).Dir()))
	for step, there := range []bool{false, true, true, false, false, false, false} {
		if there {
			write("flag", nil)
		} else {
			check(os.RemoveAll("flag"))
		}
		fsync(".")
		explore.Ack(ctx, fmt.Sprint(step))
	}
	return none, nil
}

// verifyToggled accepts the contents after the acknowledged steps, or after one more.
func verifyToggled(ctx context.Context, acked []string) (none struct{}, _ error) {
	if len(acked) == 2 && !exists(filepath.Join(dist.Self(ctx).Dir(), "flag")) {
		return none, errors.New("the flag is lost")
	}
	return none, nil
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// Both of these pass on the directory from before fill, with all keys.
//
//dist:nodes=1
func TestVerifyIsNotBlind(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	t.Run("a compaction", func(t *testing.T) {
		r, n := &result{TB: t}, nodeWith(t, "")
		write(filepath.Join(n.Dir(), "old"), []byte("data"))
		explore.Crashes(r, n, compact, verifyCompacted)
		r.wantOutcome(outcome{})
	})
	t.Run("data that is there only briefly", func(t *testing.T) {
		r := &result{TB: t}
		explore.Crashes(r, nodeWith(t, ""), toggle, verifyToggled)
		r.wantOutcome(outcome{})
	})
}

// countRun returns how many earlier calls there were, in all processes. The file "store" names a directory for that, after the first
// line.
func countRun(ctx context.Context) (mode string, earlier int) {
	mode, marks, _ := strings.Cut(string(must(os.ReadFile(filepath.Join(dist.Self(ctx).Dir(), "store")))), "\n")
	for os.Mkdir(filepath.Join(marks, fmt.Sprint(earlier)), 0o700) != nil {
		earlier++
	}
	return mode, earlier
}

// fillUnsteadily leaves out some file operations in some of its runs.
func fillUnsteadily(ctx context.Context, none struct{}) (struct{}, error) {
	const firstRound = 21 // the last of its runs, after one without an error
	if mode, run := countRun(ctx); run == 0 || mode == "at first" && run > firstRound {
		saveFile(dist.Self(ctx).Dir(), "manifest", "new")
		saveFile(dist.Self(ctx).Dir(), "settings", "new")
	}
	saveKeys(ctx, none)
	return none, nil
}

//dist:nodes=1
func TestMissedDiskErrors(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for mode, want := range map[string]outcome{"always": {log: "[error:miss]"}, "at first": {log: "errors: "}} {
		t.Run(mode, func(t *testing.T) {
			r := &result{TB: t}
			explore.DiskErrors(unskipped{r}, nodeWith(t, mode+"\n"+t.TempDir()), fillUnsteadily, checkKeys, explore.Only("eio"))
			r.wantOutcome(want)
		})
	}
}

// fillAndHang syncs a file, and hangs if that fails: each time, or only the first.
func fillAndHang(ctx context.Context, _ struct{}) (none struct{}, _ error) {
	check(os.Chdir(dist.Self(ctx).Dir()))
	f, err := os.Create("flag")
	if err != nil {
		return none, nil
	}
	if f.Sync() == nil && must(os.Open(".")).Sync() == nil {
		explore.Ack(ctx, "flag")
	} else if mode, hangs := countRun(ctx); mode != "once" || hangs == 0 {
		select {}
	}
	return none, nil
}

func verifyFlag(ctx context.Context, acked []string) (none struct{}, _ error) {
	if slices.Contains(acked, "flag") && !exists(filepath.Join(dist.Self(ctx).Dir(), "flag")) {
		return none, errors.New("the flag is lost")
	}
	return none, nil
}

//dist:nodes=1
func TestFillHangs(t *testing.T) {
	testenv.NeedExtended(t)
	crashsweep.Hurry(t, 2*time.Second, time.Hour)
	for mode, want := range map[string]outcome{
		"always":     {failure: `^not checked: .*\[error:hang\]`},
		"once":       {log: "hung in 0"},
		"overloaded": {log: "[load]"},
	} {
		t.Run(mode, func(t *testing.T) {
			r, n := &result{TB: t}, nodeWith(t, mode+"\n"+t.TempDir())
			if mode == "overloaded" {
				assumeOverload(t)
			}
			explore.DiskErrors(unskipped{r}, n, fillAndHang, verifyFlag, explore.Only("eio"))
			r.wantOutcome(want)
		})
	}
}

// assumeOverload makes the machine count as overloaded until t ends. t must not be parallel.
func assumeOverload(t *testing.T) {
	load.Assumed = load.Starved
	t.Cleanup(func() { load.Assumed = load.Calm })
}

// verifyAndHang hangs when it is being recorded: each time, or only the first.
func verifyAndHang(ctx context.Context, acked []string) (struct{}, error) {
	const fuse = 0x65735546
	var disk syscall.Statfs_t
	check(syscall.Statfs(dist.Self(ctx).Dir(), &disk))
	if disk.Type == fuse {
		if mode, hangs := countRun(ctx); mode != "once" || hangs == 0 {
			select {}
		}
	}
	return verifyFlag(ctx, acked)
}

//dist:nodes=1
func TestRecordingHangs(t *testing.T) {
	testenv.NeedExtended(t)
	crashsweep.Hurry(t, 2*time.Second, time.Hour)
	for mode, want := range map[string]outcome{
		"always":     {failure: `^not checked: .*hang: .*\[recovery\]`},
		"once":       {},
		"overloaded": {log: "[load]"},
	} {
		t.Run(mode, func(t *testing.T) {
			r, n := &result{TB: t}, nodeWith(t, mode+"\n"+t.TempDir())
			if mode == "overloaded" {
				assumeOverload(t)
			}
			explore.Crashes(unskipped{r}, n, fillAndHang, verifyAndHang)
			r.wantOutcome(want)
		})
	}
}

// fillThenAck acknowledges its writes at the end, on one goroutine or on one for each.
func fillThenAck(ctx context.Context, none struct{}) (struct{}, error) {
	dir, keys := dist.Self(ctx).Dir(), []string{"a", "b"}
	check(os.WriteFile(filepath.Join(dir, "LOCK"), nil, 0o600))
	defer os.Remove(filepath.Join(dir, "LOCK"))
	for _, key := range keys {
		check(saveFile(dir, key, valueOf(key)))
	}
	concurrent := string(must(os.ReadFile(filepath.Join(dir, "store")))) == "a group commit"
	var wg sync.WaitGroup
	for _, key := range keys {
		if concurrent {
			wg.Go(func() { explore.Ack(ctx, key) })
		} else {
			explore.Ack(ctx, key)
		}
	}
	wg.Wait()
	return none, nil
}

//dist:nodes=1
func TestLateAcks(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for store, want := range map[string]outcome{"one writer": {failure: `^not checked: .*\[ack\]`}, "a group commit": {log: "[ack]"}} {
		t.Run(store, func(t *testing.T) {
			r := &result{TB: t}
			explore.Crashes(unskipped{r}, nodeWith(t, store), fillThenAck, checkKeys)
			r.wantOutcome(want)
		})
	}
}
