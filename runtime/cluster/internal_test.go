//go:build unix

package cluster

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine/process"
	"github.com/distkit/dist/runtime/lockfile"
	"github.com/distkit/dist/runtime/usersocket"
	"github.com/distkit/dist/runtime/wire"
)

// protocols are the types that cross, by the version of the protocol. Where the
// last one does not agree any more, the protocol needs another version, and
// this list another line.
var protocols = map[int]string{
	1:  "33a57523015b5c6c",
	2:  "10790cbf350347dd",
	3:  "10790cbf350347dd", // a method to look at a node
	4:  "229d1bcc4153ef1c", // methodWait, and how a node has ended in faults
	5:  "aeaaf25ce83330d6", // clusters of several groups, and methodEnd
	6:  "822758cc7c2fea72", // failpoints
	7:  "d6657a2c8f94e0ca", // containers and pods
	8:  "9914d69f279e2a9e", // derived ports, and methodHits
	9:  "e07342b983eea3e8", // Exec, files, copy, the keys of containers, and why one has ended
	10: "50660376fb4609a1", // the actions of damage, Replace, clocks, and the settings of pods
}

func TestProtocol(t *testing.T) {
	var b strings.Builder
	for _, v := range []any{
		leaseRequest{}, nodeRequest{}, healthRequest{}, restartRequest{}, failpointRequest{}, downRequest{}, waiting{},
		leaseAnswer{}, stateAnswer{}, waitAnswer{}, restartAnswer{}, healthAnswer{}, reportAnswer{}, downAnswer{}, []offer{},
		execRequest{}, execAnswer{}, fileRequest{}, clockRequest{}, clockAnswer{},
		hello{}, welcome{}, diagnostics.Diagnosis{},
	} {
		describe(&b, reflect.TypeOf(v), make(map[reflect.Type]bool))
		b.WriteString("\n")
	}
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(b.String())))[:16]
	if protocols[protocol] != sum {
		t.Errorf("version %d of the protocol had the types %q, now they are %q:\n%s", protocol, protocols[protocol], sum, b.String())
	}
}

// describe writes what of a type crosses.
func describe(b *strings.Builder, t reflect.Type, seen map[reflect.Type]bool) {
	if t.PkgPath() == "time" {
		b.WriteString(t.String())
		return
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice:
		b.WriteString("[]")
		describe(b, t.Elem(), seen)
	case reflect.Map:
		describe(b, t.Key(), seen)
		b.WriteString(":")
		describe(b, t.Elem(), seen)
	case reflect.Struct:
		if seen[t] {
			return
		}
		seen[t] = true
		b.WriteString("{")
		for f := range t.Fields() {
			tag, ok := f.Tag.Lookup("cbor")
			if !ok {
				tag = f.Tag.Get("json")
			}
			if tag == "-" || !f.IsExported() {
				continue
			}
			fmt.Fprintf(b, "%s %q ", f.Name, tag)
			describe(b, f.Type, seen)
			b.WriteString(";")
		}
		b.WriteString("}")
	default:
		b.WriteString(t.Kind().String())
	}
}

// TestOverfull: a frame larger than anybody needs ends the connection it comes
// by, and no other.
func TestOverfull(t *testing.T) {
	home(t)
	s, _ := serve(t, Options{})
	bad, good := dial(t, s.File()), dial(t, s.File())
	if _, err := bad.conn.Call(t.Context(), methodClusters, make([]byte, frameMost)); err == nil {
		t.Error("it was answered")
	}
	<-bad.Done()
	if _, err := good.Clusters(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestFaultOfLost has an error tell on the other side, too, how a process has ended.
func TestFaultOfLost(t *testing.T) {
	d := diagnostics.Diagnose(diagnostics.Failure{Phase: diagnostics.PhaseCall, Op: "restart node-1", Node: "node-1", Exit: &diagnostics.Exit{Code: 3}})
	err := faultOf(&LostError{Node: "node-1", Exit: diagnostics.Exit{Code: 3}, Log: []string{"no space"}, Diagnosis: d}).err()
	e, ok := errors.AsType[*LostError](err)
	if !ok || e.Exit.Code != 3 || len(e.Log) != 1 || e.Diagnosis == nil || e.Diagnosis.Code != d.Code {
		t.Errorf("%#v", err)
	}
}

func FuzzRecord(f *testing.F) {
	b, _ := json.Marshal(validRecord("/tmp"))
	f.Add(b)
	f.Add(b[:50])
	f.Add([]byte(`{"version":1}`))
	f.Add([]byte(`{"version":1e9}`))
	f.Add([]byte(`{"version":1,"Version":2,"pid":-1,"started":"never"}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := parseRecord(b)
		if err != nil {
			return
		}
		if r.PID < 1 || len(r.Secret) < usersocket.MinSecret || !filepath.IsAbs(r.Socket) || len(r.Socket) > usersocket.MaxPath || strings.ContainsAny(r.Kind+r.Socket, "\n\x00\x1b") {
			t.Errorf("parseRecord(%q) = %+v", b, r)
		}
	})
}

func TestBadRequests(t *testing.T) {
	home(t)
	s, _ := serve(t, Options{})
	c := dial(t, s.File())
	// What nobody may ask for is an error, not the end.
	if _, err := c.conn.Call(t.Context(), "nonsense", nil); err == nil {
		t.Error("nonsense was answered")
	}
	if _, err := c.conn.Call(t.Context(), methodLease, []byte("\xff\xff")); err == nil {
		t.Error("an unreadable request was answered")
	}
	if _, err := wire.Ask[stateAnswer](t.Context(), c.conn, methodState, nodeRequest{Lease: 7}); err != nil {
		t.Errorf("the state of a lease that there is not: %v", err)
	}
}

// The rest are copies of what package cluster_test has.

const (
	envRole  = "DIST_TEST_ROLE"
	patience = 60 * time.Second
)

// testProgram is this binary as a small server, see runProgram.
func testProgram() *config.Program {
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	return &config.Program{
		Name: "kv", Command: []string{self}, Env: map[string]string{envRole: "program"}, Ports: []string{"main"},
		Args:  []string{`{{.Listen "main"}}`, `{{.Dir}}`},
		Ready: config.Ready{TCP: "main"}, Stop: config.Stop{Signal: "SIGTERM"}, Reset: config.Reset{Mode: "restart"},
	}
}

func testGroup(nodes int) Group {
	return Group{Program: testProgram(), Nodes: nodes, Ports: []string{"main"}, Start: patience, Ready: patience, Grace: patience}
}

func testAsk(t *testing.T, nodes int) Ask {
	return Ask{
		Who: t.Name(), Groups: []Group{testGroup(nodes)}, Dir: "/", Env: os.Environ(), Network: config.Default().Network,
	}
}

func mustLease(t *testing.T, o Owner, a Ask) Lease {
	t.Helper()
	l, err := o.Lease(t.Context(), a)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Release(context.Background(), true, nil) })
	return l
}

func mustRelease(t *testing.T, l Lease) Report {
	t.Helper()
	r, err := l.Release(t.Context(), true, nil)
	if err != nil {
		t.Error(err)
	}
	return r
}

// eventually waits for a condition that says what it still lacks.
func eventually(t *testing.T, lacks func() string) {
	t.Helper()
	until := time.Now().Add(patience)
	for {
		s := lacks()
		if s == "" {
			return
		}
		if time.Now().After(until) {
			t.Fatal(s)
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// scriptAsk asks for a shell script, in which $0 is a Go program that panics on SIGTERM.
func scriptAsk(t *testing.T, script, stop string) Ask {
	a := testAsk(t, 1)
	p := a.Groups[0].Program
	p.Command, p.Args = []string{"sh", "-c", "ulimit -c 0; " + script + "; echo ready; sleep 1000 & wait", p.Command[0]}, nil
	p.Env[envRole], p.Ready, p.Stop.Signal = "panics at stop", config.Ready{Log: "ready"}, stop
	p.Ports, a.Groups[0].Ports = nil, nil
	return a
}

// home points the registry and the temporary directory at directories of the
// test.
func home(t *testing.T) (owners string) {
	t.Helper()
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Setenv("TMPDIR", t.TempDir())
	dir, err := lockfile.Dir(registry)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func validRecord(dir string) Record {
	return Record{
		Version: registryFormat, Module: "v1.2.3", Kind: "dist up", Open: true, PID: os.Getpid(), Started: time.Now().UTC(),
		Socket: filepath.Join(dir, "x.sock"), Secret: usersocket.Random(),
	}
}

// serve has a Keeper served, with the test's end for its end.
func serve(t *testing.T, o Options) (*Server, *Keeper) {
	t.Helper()
	e := process.New()
	k := New(e)
	s, err := Listen(k, o)
	if err != nil {
		t.Fatal(err)
	}
	s.hello = 2 * time.Second
	done := make(chan struct{})
	go func() {
		s.Serve(t.Context())
		close(done)
	}()
	t.Cleanup(func() { // after the end of the test's context
		select {
		case <-done:
		case <-time.After(60 * time.Second):
			t.Error("the server does not end")
		}
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	})
	return s, k
}

func dial(t *testing.T, file string) *Client {
	t.Helper()
	r, err := ReadRecord(file)
	if err != nil {
		t.Fatal(err)
	}
	c, err := Dial(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}
