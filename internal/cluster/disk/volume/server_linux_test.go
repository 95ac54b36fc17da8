package volume

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/passfd"
)

// This file replaces the server of package fusefs, which has its own tests, with a process that logs each
// request and replies as a test has told it to. Both happen through files beside the disk's directory.

func init() { Link(serveScript) }

// A received is a request as the server has seen it.
type received struct {
	Request
	Descriptors int
}

// A scripted is the server's reaction to the next request of one kind.
type scripted struct {
	Reply
	Panic string // if not "", the server prints it and exits instead
}

// syncError is the server's answer to each sync.
const syncError = unix.ENOSPC

func serveScript(socket int) {
	var dir string
	for {
		var r Request
		fds, err := passfd.Receive(socket, &r)
		if err != nil {
			return
		}
		if r.Op == OpOpen {
			dir = filepath.Dir(r.Dir)
			os.MkdirAll(filepath.Join(r.Grave, "file"), 0o700)
		}
		if log, err := os.OpenFile(filepath.Join(dir, "requests"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err == nil {
			json.NewEncoder(log).Encode(received{r, len(fds)})
			log.Close()
		}
		var s scripted
		if text, err := takeFile(filepath.Join(dir, r.Op)); err == nil {
			json.Unmarshal(text, &s)
		}
		if s.Panic != "" {
			fmt.Fprintln(os.Stderr, s.Panic)
			unix.Exit(2)
		}
		if r.Op == OpMount {
			go answerSyncs(fds[0])
			passfd.CloseAll(fds[1:]) // so that nothing can wait for the file system
		}
		passfd.Send(socket, &s.Reply)
	}
}

func answerSyncs(socket int) {
	defer unix.Close(socket)
	for {
		fds, err := passfd.Receive(socket, new(int))
		if err != nil {
			return
		}
		passfd.Send(fds[0], syncError)
		passfd.CloseAll(fds)
	}
}

// takeFile reads a file and removes it.
func takeFile(name string) ([]byte, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return text, os.Remove(name)
}

// A fixture is a Volume whose server follows a script.
type fixture struct {
	*Volume
	t *testing.T
}

// newFixture returns one without a server.
func newFixture(t *testing.T) fixture {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "node 1")
	check(t, os.Mkdir(dir, 0o700))
	f := fixture{New(dir), t}
	t.Cleanup(func() { check(t, f.Close()) })
	return f
}

// started returns a fixture with a server.
func started(t *testing.T) fixture {
	f := newFixture(t)
	check(t, f.open())
	f.requests()
	return f
}

// script sets the reaction to the next request of a kind.
func (f fixture) script(op string, s scripted) {
	text, err := json.Marshal(s)
	check(f.t, err)
	check(f.t, os.WriteFile(filepath.Join(filepath.Dir(f.dir), op), text, 0o600))
}

func (f fixture) reply(op string, r Reply) { f.script(op, scripted{Reply: r}) }

func (f fixture) refuse(op string, err error) {
	var r Reply
	r.Fail(op, err)
	f.reply(op, r)
}

// requests returns those since the last call.
func (f fixture) requests() (all []received) {
	text, err := takeFile(filepath.Join(filepath.Dir(f.dir), "requests"))
	if !errors.Is(err, fs.ErrNotExist) {
		check(f.t, err)
	}
	for line := range bytes.Lines(text) {
		var r received
		check(f.t, json.Unmarshal(line, &r))
		all = append(all, r)
	}
	return all
}

func (f fixture) wantRequests(want ...Request) {
	f.t.Helper()
	var got []Request
	for _, r := range f.requests() {
		got = append(got, r.Request)
	}
	wantEqual(f.t, got, want)
}

// opening is the first request to each server.
func (f fixture) opening() Request { return Request{Op: OpOpen, Dir: f.dir, Grave: f.grave()} }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func wantText(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want one with %q", err, text)
	}
}
