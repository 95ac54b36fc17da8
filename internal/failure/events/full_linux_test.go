package events

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestFull fills a small file system: what fits stays, and nothing else happens.
func TestFull(t *testing.T) {
	for _, size := range []string{"8k", "64k", "1m"} {
		t.Run(size, func(t *testing.T) {
			dir := t.TempDir()
			if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "mode=700,size="+size); err != nil {
				t.Skipf("a file system cannot be mounted: %v", err)
			}
			t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
			r := New(Header{})
			err := r.Open(filepath.Join(dir, FileName))
			for range 100_000 {
				r.Add(Event{Kind: Log, Text: strings.Repeat("x", 100)})
			}
			if err == nil {
				err = r.Err()
			}
			if !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("%v", err)
			}
			r.Close()
			if size == "1m" && len(read(t, filepath.Join(dir, FileName)).Events) < 1000 {
				t.Error("little is left")
			}
		})
	}
}

// TestFails: whenever the file fails, the recording ends, and nothing else.
func TestFails(t *testing.T) {
	for fit := range 150 {
		r := newRecorder(Header{}, 8<<10)
		name := open(t, r)
		for i := range 200 {
			if i == fit {
				r.file.Close()
				var err error
				if r.file, err = os.OpenFile("/dev/full", os.O_WRONLY, 0); err != nil {
					t.Skip(err)
				}
			}
			e := Event{Kind: Log, ID: uint64(i + 1), Text: "something that a node has to say, of some length"}
			if i%10 == 0 {
				e.Kind = Diagnose
			}
			r.Add(e)
		}
		if err := r.Err(); !errors.Is(err, syscall.ENOSPC) || !strings.HasPrefix(err.Error(), "record events: ") {
			t.Errorf("after %d events: %v", fit, err)
		}
		var last uint64
		for _, e := range read(t, name).Events {
			last = max(last, e.ID)
		}
		if last != uint64(fit) {
			t.Errorf("the last of %d events is number %d", fit, last)
		}
	}
}

// TestKilled has a process record events that is killed while it does, and while
// it makes room for more.
func TestKilled(t *testing.T) {
	const told = 20_000
	if name := os.Getenv("EVENTS_FILE"); name != "" {
		r := newRecorder(Header{}, 1<<20)
		if err := r.Open(name); err != nil {
			t.Fatal(err)
		}
		for i := 1; ; i++ {
			r.Add(Event{Kind: CallDone, ID: uint64(i)})
			if i == told {
				os.Stdout.WriteString("go ahead\n")
			}
		}
	}
	name := filepath.Join(t.TempDir(), FileName)
	cmd := exec.Command(os.Args[0], "-test.run=^TestKilled$")
	cmd.Env = append(os.Environ(), "EVENTS_FILE="+name)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, func() { cmd.Process.Kill() }).Stop()
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	cmd.Process.Kill()
	cmd.Wait()
	rec, err := Open(name)
	if err != nil {
		t.Fatal(err)
	}
	var last uint64
	for _, e := range rec.Events {
		last = max(last, e.ID)
	}
	if last < told || rec.Bad > 1 {
		t.Errorf("of %d events %d are there, up to number %d; %d bad lines", told, len(rec.Events), last, rec.Bad)
	}
	for i, e := range rec.Events[:1000] {
		if e.ID != uint64(i+1) {
			t.Fatalf("event %d is %+v", i, e)
		}
	}
}
