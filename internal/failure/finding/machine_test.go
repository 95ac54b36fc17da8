package finding

import (
	"encoding/json"
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/runtime/diagnostics"
)

func TestMachineNeedsEvidence(t *testing.T) {
	type (
		failure = diagnostics.Failure
		facts   = diagnostics.Facts
		holder  = diagnostics.Holder
	)
	const (
		inUse    = "listen tcp 127.0.0.2:7000: bind: address already in use"
		noSpace  = "write /d/wal: no space left on device"
		noFiles  = "open wal: too many open files"
		noMemory = "fatal error: runtime: out of memory"
		noThread = "runtime: failed to create new OS thread"
	)
	logged := func(line string, measured facts) failure {
		return failure{Phase: diagnostics.PhaseHandshake, Path: "/bin/kv", Exit: &diagnostics.Exit{Code: 1}, Log: []string{line}, Facts: measured}
	}
	held := func(h holder) failure {
		h.Local, h.Command = "127.0.0.2:7000", "other"
		return logged(inUse, facts{Holders: []holder{h}})
	}
	answered := func(f failure) failure {
		f.Address = "127.0.0.2:7000"
		return f
	}
	limited := func(line, name, unit string, used, most uint64) failure {
		return logged(line, facts{Limits: []diagnostics.Limit{{Name: name, Unit: unit, Used: used, Max: most}}})
	}
	disk := func(free uint64) failure {
		return logged(noSpace, facts{Dir: &diagnostics.Directory{Path: "/d", Free: free, Size: 1 << 40}})
	}
	killed := func(cause string, log ...string) failure {
		return failure{Phase: diagnostics.PhaseCall, Exit: &diagnostics.Exit{Code: -1, Signal: "killed", Cause: cause}, Log: log}
	}
	counted := killed("")
	counted.OOMBefore, counted.Facts.OOMKills = new(uint64(1)), new(uint64(2))

	for _, test := range []struct {
		name string
		failure
		want  Kind
		cause string
	}{
		{"stale socket", logged("listen unix admin.sock: bind: address already in use", facts{}), Violation, "Unix socket already exists"},
		{"binds twice", logged(inUse, facts{}), Violation, "no other process is known"},
		{"own child", answered(held(holder{PID: 7, State: "LISTEN", Run: "r"})), Violation, "pid 7"},
		{"own old connections", held(holder{State: "TIME_WAIT"}), Violation, "no other process is known"},
		{"dist's proxy", held(holder{PID: 7, State: "LISTEN", Self: true}), Violation, "pid 7"},
		{"the test process", answered(held(holder{PID: 7, State: "LISTEN", Self: true})), Accident, "pid 7"},
		{"stranger", held(holder{PID: 7, State: "LISTEN"}), Accident, "pid 7"},
		{"unidentified stranger", answered(logged(inUse, facts{})), Accident, "another process holds"},
		{"leftover", held(holder{PID: 7, State: "LISTEN", Run: "r", Ended: true}), Accident, "left over"},
		{"ephemeral port", held(holder{PID: 7, State: "ESTABLISHED", Run: "r"}), Accident, "pid 7"},
		{"logs a busy file", logged("exec helper: text file busy", facts{}), Violation, "exited on its own"},
		{"busy executable", failure{Code: diagnostics.ExecBusy, Err: syscall.ETXTBSY}, Accident, "busy"},
		{"SIGKILL", killed("", "out of memory"), Violation, "SIGKILL"},
		{"counted OOM kill", counted, Accident, "memory ran out"},
		{"unlimited container", killed(diagnostics.CauseOOM), Accident, "the machine"},
		{"limited container", killed(diagnostics.CauseOOM, blame.OverLimit), Violation, "its memory limit, and"},
		{"removed container", killed(diagnostics.CauseRemoved), Accident, "removed"},
		{"evicted pod", killed("", diagnostics.PodGone+"a: Evicted"), Accident, "Evicted"},
		{"pod over its limit", killed("", diagnostics.PodGone+"a: OOMKilled"), Violation, "OOMKilled"},
		{"call to such a pod", failure{Code: diagnostics.NodePodGone, Err: errors.New("pod a: OOMKilled")}, Violation, "OOMKilled"},
		{"logs a lost pod", logged(diagnostics.PodGone+"a: Evicted", facts{}), Violation, "exited on its own"},
		{"logs a full disk", disk(1 << 30), Violation, "could not find"},
		{"full disk", disk(0), Unusable, "0 B of"},
		{"leaks descriptors", limited(noFiles, "RLIMIT_NOFILE", "", 10, 1024), Violation, "its limit of open files"},
		{"low ulimit", limited(noFiles, "RLIMIT_NOFILE", "", 10, 100), Unusable, "its limit of open files"},
		{"huge allocation", limited(noMemory, "memory", "B", 1<<30, 8<<30), Violation, "asked for too much"},
		{"no memory", limited(noMemory, "memory", "B", 8<<30, 8<<30), Unusable, "the machine has used"},
		{"leaks threads", limited(noThread, "RLIMIT_NPROC", "", 100, 4096), Violation, "could not find"},
		{"no threads", limited(noThread, "RLIMIT_NPROC", "", 100, 110), Unusable, "100 of the 110"},
	} {
		// The owner of a cluster in another process sends its diagnoses as JSON.
		data, err := json.Marshal(diagnostics.Diagnose(test.failure))
		if err != nil {
			t.Fatal(err)
		}
		d := new(diagnostics.Diagnosis)
		if err := json.Unmarshal(data, d); err != nil {
			t.Fatal(err)
		}
		got := Classify(Unknown, d)
		if got.Kind != test.want || !strings.Contains(d.Cause, test.cause) {
			t.Errorf("%s: kind %d, want %d and a cause with %q:\n%v", test.name, got.Kind, test.want, test.cause, d)
		}
		if got.Signature == "" || strings.Contains(got.Signature, "7000") {
			t.Errorf("%s: the signature %q is not stable", test.name, got.Signature)
		}
	}
}
