package volume

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/launcher"
)

func TestRequestsAndReplies(t *testing.T) {
	f := started(t)
	lost := Lost{Files: []LostFile{{Name: "wal", Bytes: 512}}, Names: []string{"create wal"}}
	f.reply(OpPowerOff, Reply{Lost: lost})
	f.reply(OpHits, Reply{Hits: 7})
	f.reply(OpPoints, Reply{Names: []string{"sync wal"}})
	f.reply(OpMatch, Reply{Matched: true})
	faults := []Fault{
		{ID: 1, Files: "wal", Ops: Write | Sync, Errno: unix.EIO, Delay: time.Second},
		{ID: 2, At: 3, PowerOff: true, Seed: 1<<63 + 1, Reorder: true, Point: "sync wal"},
	}

	check(t, f.SetFaults(faults))
	gotLost, err := f.PowerOff(1<<63 + 1)
	check(t, err)
	wantEqual(t, gotLost, lost)
	hits, err := f.Hits(1)
	check(t, err)
	wantEqual(t, hits, 7)
	points, err := f.Points()
	check(t, err)
	wantEqual(t, points, []string{"sync wal"})
	matched, _, err := f.Match("*.log")
	check(t, err)
	wantEqual(t, matched, true)
	check(t, f.Await())
	check(t, f.SetFaults(nil))
	f.wantRequests(
		Request{Op: OpFaults, Faults: faults}, Request{Op: OpPowerOff, Seed: 1<<63 + 1}, Request{Op: OpHits, Fault: 1},
		Request{Op: OpPoints}, Request{Op: OpMatch, Pattern: "*.log"}, Request{Op: OpAwait}, Request{Op: OpFaults},
	)
}

func TestServerStartsOnDemandWithTheFaults(t *testing.T) {
	f := newFixture(t)
	faults := []Fault{{ID: 1, Full: true}}
	check(t, f.SetFaults(faults))
	faults[0].ID = 2 // the caller may reuse the slice
	hits, err := f.Hits(1)
	check(t, err)
	wantEqual(t, hits, 0)
	f.wantRequests()

	for range 2 { // the faults outlast Close
		_, _, err = f.Match("wal")
		check(t, err)
		check(t, f.Close())
		f.wantRequests(f.opening(), Request{Op: OpFaults, Faults: []Fault{{ID: 1, Full: true}}}, Request{Op: OpMatch, Pattern: "wal"}, Request{Op: OpClose})
	}
}

func TestMissingDirectoryMatchesNothing(t *testing.T) {
	f := newFixture(t)
	check(t, os.Remove(f.dir))
	if ok, _, err := f.Match("wal"); ok || err != nil {
		t.Errorf("Match = %t, %v; want false", ok, err)
	}
	f.wantRequests()
}

func TestRefusalKeepsTheServer(t *testing.T) {
	f := started(t)
	f.refuse(OpAwait, unix.ETIMEDOUT)
	wantEqual[error](t, f.Await(), unix.ETIMEDOUT)
	f.refuse(OpPowerOff, fmt.Errorf("restore wal: %w", unix.EIO))
	_, err := f.PowerOff(1)
	wantText(t, err, "restore wal: input/output error")
	_, err = f.PowerOff(1)
	check(t, err)
}

func TestFailedOpenIsRetried(t *testing.T) {
	f := newFixture(t)
	f.refuse(OpOpen, unix.EACCES)
	if _, err := f.Prepare(exec.Command("true")); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("got error %v, want the server's", err)
	}
	check(t, f.open())
	f.wantRequests(f.opening(), f.opening())
}

// A trigger that was armed again would kill the restarted node, too.
func TestTriggerFiresOnce(t *testing.T) {
	f := started(t)
	slow, trigger := Fault{ID: 1, Delay: time.Second}, Fault{ID: 2, At: 1}
	check(t, f.SetFaults([]Fault{slow, trigger}))
	crashes := []Crash{{Fault: trigger.ID, PID: 42, Before: "sync wal"}}
	f.reply(OpCrashes, Reply{Crashes: crashes})
	wantEqual(t, f.Crashes(), crashes)
	check(t, f.Close())
	f.requests()

	check(t, f.open())
	check(t, f.SetFaults([]Fault{slow, trigger}))
	wantEqual(t, f.Crashes(), crashes)
	unfired := Request{Op: OpFaults, Faults: []Fault{slow}}
	f.wantRequests(f.opening(), unfired, unfired)

	f.ForgetCrashes()
	wantEqual(t, f.Crashes(), nil)
	check(t, f.SetFaults([]Fault{trigger}))
	f.wantRequests(Request{Op: OpFaults, Faults: []Fault{trigger}})
}

// An exit whose trigger was overlooked would count as the system's crash.
func TestCrashInFailedReplyIsKept(t *testing.T) {
	f := started(t)
	crashes := []Crash{{Fault: 1, PID: 42}}
	f.reply(OpAwait, Reply{Crashes: crashes, Failed: Failed{Err: "still mounted"}})
	wantText(t, f.Await(), "still mounted")
	wantEqual(t, f.Crashes(), crashes)
}

// Without its server, a disk must not claim that a power failure has lost nothing, or that a fault has had no hits.
func TestLostServer(t *testing.T) {
	for name, test := range map[string]struct {
		lose func(fixture)
		text string
	}{
		"abort": {func(f fixture) { f.Abort() }, "has exited"},
		"panic": {func(f fixture) { f.script(OpAwait, scripted{Panic: "panic: oops"}) }, "panic: oops"},
	} {
		t.Run(name, func(t *testing.T) {
			f := started(t)
			test.lose(f)
			wantText(t, f.Await(), test.text)
			_, err := f.PowerOff(1)
			wantText(t, err, test.text)
			_, err = f.Hits(1)
			wantText(t, err, test.text)
			_, err = f.Points()
			wantText(t, err, test.text)
			_, _, err = f.Match("wal")
			wantText(t, err, test.text)

			check(t, f.open()) // as the next start of the node does
			_, err = f.PowerOff(1)
			check(t, err)
		})
	}
}

func TestClose(t *testing.T) {
	for name, test := range map[string]struct {
		before func(fixture)
		want   error
	}{
		"healthy":         {before: func(fixture) {}},
		"server is gone":  {before: func(f fixture) { f.Abort() }},
		"server has died": {before: func(f fixture) { f.script(OpClose, scripted{Panic: "oops"}) }},
		"server fails":    {func(f fixture) { f.refuse(OpClose, unix.EIO) }, unix.EIO},
	} {
		t.Run(name, func(t *testing.T) {
			f := started(t)
			pid, data := f.server.(*launcher.Server).PID(), filepath.Join(f.dir, "wal")
			check(t, os.WriteFile(data, nil, 0o600))
			test.before(f)
			if err := f.Close(); !errors.Is(err, test.want) {
				t.Errorf("got error %v, want %v", err, test.want)
			}
			if _, err := unix.Wait4(pid, nil, unix.WNOHANG, nil); err != unix.ECHILD {
				t.Errorf("the server has not been reaped: %v", err)
			}
			if _, err := os.Stat(f.grave()); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the removed files are still there: %v", err)
			}
			_, err := os.Stat(data)
			check(t, err)
			_, err = f.Hits(1) // the next lease has nothing to do with this server
			check(t, err)
		})
	}
}
