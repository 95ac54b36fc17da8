package program

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/runtime/diagnostics"
)

func TestFindFailpoint(t *testing.T) {
	names := []string{"raftBeforeSave", "example.com/kv/a/beforeSave", "example.com/kv/b/beforeSave", "example.com/kv/b/afterSave"}
	for name, want := range map[string]string{
		"raftBeforeSave": "raftBeforeSave",
		"go.etcd.io/etcd/server/v3/etcdserver/raftBeforeSave": "raftBeforeSave",
		"afterSave":     "example.com/kv/b/afterSave",
		"b/beforeSave":  "example.com/kv/b/beforeSave",
		"beforeSave":    "several packages have such a failpoint; write one of example.com/kv/a/beforeSave, example.com/kv/b/beforeSave",
		"raftBeforSave": `there is no such failpoint; did you mean "raftBeforeSave"? the program has raftBeforeSave, example.com/kv/a/beforeSave, example.com/kv/b/beforeSave, example.com/kv/b/afterSave`,
	} {
		got, err := FindFailpoint(name, names)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

// endedNode is a process that has ended.
type endedNode struct {
	engine.Node
	log  string
	from int64
	exit diagnostics.Exit
}

func (e endedNode) LogFile() string        { return e.log }
func (e endedNode) LogFrom() int64         { return e.from }
func (e endedNode) Exit() diagnostics.Exit { return e.exit }

func TestEndedByFailpoint(t *testing.T) {
	const (
		failpoint = "panic: failpoint panic: {}\n\ngoroutine 7 [running]:\nmain.main()\n"
		other     = "panic: runtime error: index out of range [5] with length 0\n\ngoroutine 7 [running]:\nmain.main()\n"
	)
	panicked := diagnostics.Exit{Code: 2}
	for _, test := range []struct {
		name, before, log string
		exit              diagnostics.Exit
		want              bool
	}{
		{"a failpoint", "", "serving\n" + failpoint, panicked, true},
		{"a failpoint, with GOTRACEBACK=crash", "", failpoint, diagnostics.Exit{Code: -1, Signal: "aborted"}, true},
		{"a failpoint, and a panic because of it", "", "panic: failpoint panic: {} [recovered]\n\tpanic: closed twice\n", panicked, true},
		{"a failpoint that was survived, then a crash", "", "panic: failpoint panic: {}\nrecovered\n" + other, panicked, false},
		{"a failpoint that was survived, then a bad status", "", failpoint, diagnostics.Exit{Code: 1}, false},
		{"a failpoint that was survived, then a signal", "", failpoint, diagnostics.Exit{Code: -1, Signal: "killed"}, false},
		{"a failpoint that a server reports", "", "http: panic serving 127.0.0.1:1: failpoint panic: {}\n", panicked, false},
		{"a failpoint of the process before", failpoint, "bad flag\n", panicked, false},
		{"out of memory", "", "panic: failpoint panic: {}\nfatal error: out of memory\n", panicked, false},
	} {
		log := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(log, []byte(test.before+test.log), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := EndedByFailpoint(endedNode{log: log, from: int64(len(test.before)), exit: test.exit}); got != test.want {
			t.Errorf("%s: %t", test.name, got)
		}
	}
}
