//go:build linux

// Package fusermount uses disks in every way, as a user who cannot mount in a namespace. Package e2e
// runs it under nouserns.
package fusermount

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/sys/fusermount"
	"github.com/distkit/dist/internal/sys/host"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

type file struct {
	Path string
	Sync bool
}

func write(_ context.Context, w file) (struct{}, error) {
	f, err := os.Create(w.Path)
	if err != nil {
		return struct{}{}, err
	}
	defer f.Close()
	if _, err = f.WriteString("data"); err == nil && w.Sync {
		err = f.Sync()
	}
	return struct{}{}, err
}

func save(t testing.TB, n *dist.Node, name string, sync bool) error {
	_, err := dist.Call(t.Context(), n, write, file{filepath.Join(n.Dir(), name), sync})
	return err
}

func realDir(ctx context.Context, _ struct{}) (string, error) {
	return filepath.EvalSymlinks(dist.Self(ctx).Dir())
}

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantFiles(t testing.TB, n *dist.Node, want string) {
	t.Helper()
	entries, err := os.ReadDir(n.Dir())
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if got := strings.Join(names, " "); got != want || err != nil {
		t.Errorf("%s has %q, %v; want %q", n.Name(), got, err, want)
	}
}

// mounts returns the FUSE mounts below a directory.
func mounts(t testing.TB, dir string) (points []string) {
	all, err := host.Mounts()
	check(t, err)
	for _, m := range all {
		if strings.HasPrefix(m.FS, "fuse") && strings.HasPrefix(m.Point, dir+"/") {
			points = append(points, m.Point)
		}
	}
	return points
}

// Faults hit the node and spare the test, which sees a plain directory.
//
//dist:nodes=1
func TestFaults(t *testing.T) {
	n := dist.Require(t).Node(0)
	check(t, save(t, n, "durable", true), save(t, n, "volatile", false))
	disk, err := dist.Call(t.Context(), n, realDir, struct{}{})
	check(t, err)
	if len(mounts(t, filepath.Dir(disk))) != 1 {
		t.Fatalf("%s is not in the machine's mount table", disk)
	}
	if _, err := os.ReadFile(filepath.Join(disk, "durable")); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("the test enters the node's mount: %v", err)
	}

	n.Disk().Files(filepath.Join(disk, "*")).Fail(syscall.EIO)
	if err := save(t, n, "failed", false); err == nil || !strings.Contains(err.Error(), syscall.EIO.Error()) {
		t.Errorf("the node's write returns %v, want EIO", err)
	}
	n.Disk().At(1).Kill()
	check(t, os.WriteFile(filepath.Join(n.Dir(), "outside"), nil, 0o600))
	n.Disk().Heal()

	n.PowerOff(t.Context())
	wantFiles(t, n, "durable outside")
	if left := mounts(t, filepath.Dir(disk)); left != nil {
		t.Errorf("the node is down, and %q is mounted", left)
	}

	n.Restart(t.Context())
	n.Disk().Syncs().At(2).PowerOff()
	check(t, save(t, n, "first", true))
	if _, lost := errors.AsType[*dist.LostError](save(t, n, "second", true)); !lost {
		t.Fatal("the trigger did not end the node")
	}
	n.Wait(t.Context())
	wantFiles(t, n, "durable first outside")

	n.Replace(t.Context())
	check(t, save(t, n, "new", true))
	wantFiles(t, n, "new")
}

//dist:nodes=1 program=shell
func TestProgram(t *testing.T) {
	n := dist.Require(t).Node(0)
	wantFiles(t, n, "durable volatile")
	n.PowerOff(t.Context())
	wantFiles(t, n, "durable")
}

// serve writes a file for each connection, and then answers.
func serve(ctx context.Context, _ struct{}) (struct{}, error) {
	l, err := dist.Self(ctx).Listen("peer")
	if err != nil {
		return struct{}{}, err
	}
	path := filepath.Join(dist.Self(ctx).Dir(), "received")
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			if os.WriteFile(path, nil, 0o600) == nil {
				c.Write([]byte{1})
			}
			c.Close()
		}
	}()
	return struct{}{}, nil
}

type request struct {
	Addr    string
	Timeout time.Duration
}

func ask(_ context.Context, r request) (struct{}, error) {
	c, err := net.DialTimeout("tcp", r.Addr, r.Timeout)
	if err == nil {
		defer c.Close()
		c.SetDeadline(time.Now().Add(r.Timeout))
		_, err = io.ReadFull(c, make([]byte, 1))
	}
	return struct{}{}, err
}

// Nodes with links are started with no_new_privs, which must not reach fusermount3.
//
//dist:nodes=2 ports=peer
func TestNetwork(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	a, b := c.Node(0), c.Node(1)
	_, err := dist.Call(ctx, b, serve, struct{}{})
	check(t, err)
	c.Isolate(b)
	if _, err := dist.Call(ctx, a, ask, request{b.Addr("peer"), 100 * time.Millisecond}); err == nil {
		t.Error("an isolated node answers")
	}
	c.Heal()
	_, err = dist.Call(ctx, a, ask, request{b.Addr("peer"), time.Minute})
	check(t, err)
	wantFiles(t, b, "received")
	b.PowerOff(ctx)
	wantFiles(t, b, "")
}

// fill stores the real path of its data, and syncs unless the directory says otherwise.
func fill(ctx context.Context, _ struct{}) (struct{}, error) {
	dir, err := realDir(ctx, struct{}{})
	if err != nil {
		return struct{}{}, err
	}
	_, err = os.Stat(filepath.Join(dir, "no-sync"))
	syncs := err != nil
	if err = os.Symlink(filepath.Join(dir, "data"), filepath.Join(dir, "current")); err == nil {
		_, err = write(ctx, file{filepath.Join(dir, "data"), syncs})
	}
	if err == nil {
		explore.Ack(ctx, "data")
	}
	return struct{}{}, err
}

func verify(ctx context.Context, acked []string) (struct{}, error) {
	data, err := os.ReadFile(filepath.Join(dist.Self(ctx).Dir(), "current"))
	if len(acked) > 0 && string(data) != "data" {
		return struct{}{}, fmt.Errorf("the write is lost: %v", err)
	}
	return struct{}{}, nil
}

// findings is a test that collects its errors.
type findings struct {
	testing.TB
	text string
}

func (f *findings) Errorf(format string, args ...any) { f.text += fmt.Sprintf(format, args...) }

//dist:nodes=2
func TestCrashes(t *testing.T) {
	c := dist.Require(t)
	explore.Crashes(t, c.Node(0), fill, verify)
	wantFiles(t, c.Node(0), "current data")

	check(t, c.Node(1).WriteFile(t.Context(), "no-sync", nil, 0o600))
	f := &findings{TB: t}
	explore.Crashes(f, c.Node(1), fill, verify)
	if !strings.Contains(f.text, "the write is lost") || strings.Contains(f.text, "even without a crash") {
		t.Errorf("a store that does not sync gets: %s", f.text)
	}
}

func fillCarelessly(ctx context.Context, none struct{}) (struct{}, error) {
	fill(ctx, none)
	explore.Ack(ctx, "data")
	return none, nil
}

//dist:nodes=2
func TestDiskErrors(t *testing.T) {
	c := dist.Require(t)
	explore.DiskErrors(t, c.Node(0), fill, verify)
	wantFiles(t, c.Node(0), "current data")

	f := &findings{TB: t}
	explore.DiskErrors(f, c.Node(1), fillCarelessly, verify)
	if !strings.Contains(f.text, "the write is lost") || !strings.Contains(f.text, "the error was at") {
		t.Errorf("a store that ignores errors gets: %s", f.text)
	}
}

// While the node is down, verifiers would see the intact directory and pass.
//
//dist:nodes=1
func TestNodeExitsDuringSweep(t *testing.T) {
	n := dist.Require(t).Node(0)
	check(t, save(t, n, "before", true))
	layout, _ := fusermount.LayoutOf(n.Dir())
	end, err := layout.Redirect()
	check(t, err)
	n.Kill()
	n.Restart(t.Context())
	if err := end(); err == nil || !strings.Contains(err.Error(), "node-1 has exited") {
		t.Errorf("the sweep ends with %v", err)
	}
	check(t, save(t, n, "after", false))
	n.PowerOff(t.Context())
	wantFiles(t, n, "before")
}

//dist:nodes=1
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		n := c.Node(0)
		check(t, save(t, n, "durable", true), save(t, n, "volatile", false))
		t.Faults(c, explore.Only("power-off"), explore.Started(func(context.Context, *dist.Node) error { return nil }))
		wantFiles(t, n, "durable")
	})
}
