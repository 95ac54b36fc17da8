package zookeeper

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
)

const jar = "/usr/share/java/zookeeper.jar"

func start(t *testing.T, opts ...dist.Option) []*dist.Node {
	t.Helper()
	if _, err := os.Stat(jar); err != nil {
		t.Skip("needs Debian's package zookeeper")
	}
	return dist.Require(t, opts...).Nodes()
}

// try runs a command of ZooKeeper's client.
func try(t testing.TB, n *dist.Node, command string) ([]byte, error) {
	return n.Exec(t.Context(), "java", append([]string{"-XX:TieredStopAtLevel=1", "-cp", jar, "org.apache.zookeeper.ZooKeeperMain", "-server", n.Addr("client")}, strings.Fields(command)...)...)
}

// client retries a command until it succeeds, and returns the last word of its output.
func client(t *testing.T, n *dist.Node, command string) (last string) {
	t.Helper()
	dist.Eventually(t, 2*time.Minute, func(t testing.TB) {
		out, err := try(t, n, command)
		if err != nil {
			t.Fatal(err)
		}
		for last = range strings.FieldsSeq(string(out)) {
		}
	})
	return last
}

func awaitCrash(t *testing.T, n *dist.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if _, err := n.Wait(ctx); err != nil {
		t.Fatal(err)
	}
}

// restart waits for a server to crash, and starts it again. It has to refuse for the given reason, or to serve if that is "".
func restart(t *testing.T, n *dist.Node, refusal string) {
	t.Helper()
	awaitCrash(t, n)
	switch err := n.Try().Restart(t.Context()); {
	case err == nil && refusal == "":
		if got := client(t, n, "get /"); got != "value" {
			t.Errorf("read %q, want the value that was written", got)
		}
	case err == nil || refusal == "" || !strings.Contains(err.Error(), refusal):
		t.Errorf("restart: %v, want %q", err, refusal)
	}
}

// A server syncs its log, but not the snapshot that it takes at its first start, and refuses a log without
// a snapshot. A kill, which loses nothing, is the control.
//
//dist:nodes=1 program=zookeeper
func TestPowerFailureAfterFirstStart(t *testing.T) {
	n := start(t)[0]
	client(t, n, "set / value")
	n.Kill()
	restart(t, n, "")
	n.PowerOff(t.Context())
	restart(t, n, "No snapshot found, but there are log entries")
}

// A server that is killed before it has written the header of a new log does not start again (ZOOKEEPER-2332).
// The control is a kill at the sync that follows the header.
//
//dist:nodes=1 program=zookeeper
func TestKillAtNewLog(t *testing.T) {
	n := start(t)[0]
	client(t, n, "set / value")
	crash := func(at *dist.Trigger) {
		n.Kill()
		at.Kill()
		n.Restart(t.Context())
		try(t, n, "get /") // the first session begins a new log
	}
	crash(n.Disk().Files("log.*").Syncs().At(1))
	restart(t, n, "")
	crash(n.Disk().Files("log.*").Writes().At(2))
	restart(t, n, "EOFException")
}

// A follower saves the leader's snapshot, then creates currentEpoch.tmp, writes the epoch to it, and renames it.
// Killed before the creation or the write, it does not start again (ZOOKEEPER-2354). The control is a kill before the rename.
//
//dist:nodes=3 program=zookeeper
func TestKillBetweenSnapshotAndEpoch(t *testing.T) {
	for i, tt := range []struct{ before, refusal string }{{"create", "is older than the last zxid"}, {"write", "Found null in"}, {"rename", ""}} {
		t.Run(tt.before, func(t *testing.T) {
			nodes := start(t, dist.Env("JAVA_TOOL_OPTIONS=-Dzookeeper.forceSnapshotSync=true")) // or it has to miss 500 writes
			n, other := nodes[0], nodes[1]
			client(t, n, "set / old")
			n.Kill()
			client(t, other, "set / value")
			other.Kill() // for a new epoch
			other.Restart(t.Context())
			client(t, other, "get /")
			n.Disk().Files("currentEpoch.tmp").Writes().At(i + 1).Kill()
			n.Try().Restart(t.Context())
			restart(t, n, tt.refusal)
		})
	}
}

// A follower saves the new epoch before it has logged the writes that it has missed. Killed in between, it wins the next
// election, and an acknowledged write is lost (ZOOKEEPER-4643). The control is a kill before the epoch is saved.
//
//dist:nodes=3 program=zookeeper
func TestKillBetweenEpochAndLog(t *testing.T) {
	for _, tt := range []struct{ name, file, want string }{{"bug", "log.*", "old"}, {"control", "currentEpoch.tmp", "new"}} {
		t.Run(tt.name, func(t *testing.T) {
			nodes, ctx := start(t), t.Context()
			follower, leader, other := nodes[0], nodes[1], nodes[2]
			client(t, follower, "set / old")
			follower.Kill()
			client(t, leader, "set / new")
			other.Kill()
			leader.Kill()
			leader.Restart(ctx) // it will lead a new epoch, since it has the longer log
			follower.Disk().Files(tt.file).Writes().At(1).Kill()
			follower.Try().Restart(ctx)
			awaitCrash(t, follower)
			leader.Kill()
			follower.Restart(ctx)
			other.Restart(ctx)
			if got := client(t, other, "get /"); got != tt.want {
				t.Errorf("read %q, want %q", got, tt.want)
			}
		})
	}
}
