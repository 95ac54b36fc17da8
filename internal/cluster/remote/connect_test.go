//go:build unix

package remote_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/remote"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/lockfile"
	"github.com/distkit/dist/internal/sys/usersocket"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/runtime/diagnostics"
)

func recordOf(t *testing.T, s *remote.Server) remote.Record {
	t.Helper()
	r, err := remote.Registry.Read(s.File())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// A greeting is the first message of either side. All versions of the protocol must be able to read it.
type greeting struct {
	Protocol int    `json:"protocol"`
	Module   string `json:"module"`
	Secret   string `json:"secret,omitempty"`
	Refused  string `json:"refused,omitempty"`
}

// helloTime is how long either side waits for the other's greeting.
const helloTime = 5 * time.Second

func TestConnect(t *testing.T) {
	home(t)
	s, _ := clustertest.Serve(t, remote.Options{Kind: "dist up", Open: true})
	c := clustertest.Dial(t, s.File())
	infos, err := c.Clusters(t.Context())
	if err != nil || len(infos) != 0 {
		t.Errorf("Clusters() = %v, %v", infos, err)
	}
	records, notes, err := remote.Registry.Records()
	if err != nil || len(notes) > 0 || len(records) != 1 || records[0].File != s.File() || records[0].Kind != "dist up" || !records[0].Open || records[0].PID != os.Getpid() {
		t.Errorf("Records() = %+v, %q, %v", records, notes, err)
	}
	for _, file := range []string{s.File(), records[0].Socket} {
		info, err := os.Stat(file)
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", file, info.Mode(), err)
		}
	}
	if _, err := c.Acquire(t.Context(), lease.Request{}); err == nil {
		t.Error("there is a lease of nothing")
	}
	if _, err := c.Acquire(t.Context(), lease.Request{Groups: []lease.Group{clustertest.Group(1)}, Cluster: "kv-7"}); clustertest.Code(err) != diagnostics.ClusterGone {
		t.Errorf("a cluster that there is not: %v", err)
	}
}

// TestVersions: either side may be of another version, and both say so.
func TestVersions(t *testing.T) {
	dir := home(t)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: filepath.Join(dir, "x.sock")})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		var h greeting
		wire.Greeted(c, &h)
		wire.Greet(c, map[string]any{"protocol": 99, "module": "v9.0.0", "refused": "protocol", "unheard": "of"})
	}()
	_, mismatch := remote.Dial(t.Context(), remote.Record{Kind: "dist up", Entry: usersocket.Entry{PID: 7, Socket: l.Addr().String(), Secret: "s"}})
	s, _ := clustertest.Serve(t, remote.Options{})
	c, err := net.Dial("unix", recordOf(t, s).Socket)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := wire.Greet(c, map[string]any{"protocol": 99, "module": "v9.0.0", "secret": recordOf(t, s).Secret}); err != nil {
		t.Fatal(err)
	}
	var w greeting
	if err := wire.Greeted(c, &w); err != nil || w.Protocol < 1 || w.Refused == "" || w.Module == "" {
		t.Errorf("a client of another version gets %+v, %v", w, err)
	}
	want := fmt.Sprintf("version 99 of the protocol (dist v9.0.0), this process version %d (dist ", w.Protocol)
	if clustertest.Code(mismatch) != diagnostics.ClusterVersion || !strings.Contains(mismatch.Error(), want) {
		t.Errorf("a server of another version: %v", mismatch)
	}
}

// TestStrangers has clients that do not know the secret, talk nonsense or say
// nothing. They learn nothing, and are in nobody's way.
func TestStrangers(t *testing.T) {
	testenv.NeedExtended(t)
	s, _ := clustertest.Serve(t, remote.Options{})
	connect := func() net.Conn {
		c, err := net.Dial("unix", recordOf(t, s).Socket)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	var silent []net.Conn
	for range 20 {
		silent = append(silent, connect())
	}
	for name, what := range map[string][]byte{
		"nonsense":     []byte("GET / HTTP/1.1\r\n\r\n"),
		"long":         binary.BigEndian.AppendUint16(nil, 60000),
		"no JSON":      append(binary.BigEndian.AppendUint16(nil, 3), "{{{"...),
		"no secret":    append(binary.BigEndian.AppendUint16(nil, 14), `{"protocol":1}`...),
		"wrong secret": append(binary.BigEndian.AppendUint16(nil, 27), `{"protocol":1,"secret":"x"}`...),
	} {
		c := connect()
		if _, err := c.Write(what); err != nil {
			t.Fatal(err)
		}
		c.SetReadDeadline(time.Now().Add(60 * time.Second))
		if b, err := io.ReadAll(c); len(b) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: it is told %q, %v", name, b, err)
		}
	}
	if _, err := clustertest.Dial(t, s.File()).Clusters(t.Context()); err != nil {
		t.Error(err)
	}
	t.Parallel()               // only now, so that their timeout passes during the serial tests
	for _, c := range silent { // sent away in the end
		c.SetReadDeadline(time.Now().Add(60 * time.Second))
		if b, err := io.ReadAll(c); len(b) > 0 || err != nil {
			t.Errorf("whoever says nothing is told %q, %v", b, err)
		}
	}
}

// TestMute has an owner that does not answer: nobody waits for it for long.
func TestMute(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := registryDir(t)
	r := validRecord(dir)
	l, err := net.Listen("unix", r.Socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	b, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	f, err := lockfile.Create(dir, "x"+registrySuffix, b)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Remove()
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	found, err := new(remote.Finder).Find(shortTimeoutsOnly{ctx, helloTime - time.Second}, &lease.Request{Groups: []lease.Group{clustertest.Group(1)}}, "", placement.Builder{})
	if ctx.Err() != nil {
		t.Fatal("Find has no timeout that is shorter than that of a greeting")
	}
	if err != nil || found.Owner != nil || len(found.Passed) != 1 || !strings.Contains(found.Passed[0], "it does not answer") {
		t.Fatalf("Find() = %+v, %v", found, err)
	}
}

// shortTimeoutsOnly is a context below which timeouts longer than limit never expire. It always claims to
// expire after limit, so context.WithTimeout starts no timer for a longer one. That shows which timeout
// ends a wait without measuring the wait, which a busy machine would prolong.
type shortTimeoutsOnly struct {
	context.Context
	limit time.Duration
}

func (c shortTimeoutsOnly) Deadline() (time.Time, bool) { return time.Now().Add(c.limit), true }

// TestLongPath: the name of a socket is short, that of a home may not be.
func TestLongPath(t *testing.T) {
	home(t)
	long := filepath.Join(t.TempDir(), strings.Repeat("long and with spaces/", 10))
	if err := os.MkdirAll(long, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("XDG_CACHE_HOME", long)
	s, _ := clustertest.Serve(t, remote.Options{})
	if _, err := clustertest.Dial(t, s.File()).Clusters(t.Context()); err != nil {
		t.Error(err)
	}
	own := filepath.Dir(recordOf(t, s).Socket)
	s.Close()
	if _, err := os.Stat(own); err == nil {
		t.Errorf("%s is still there", own)
	}
}
