package zookeeper

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/distkit/dist"
)

const jar = "/usr/share/java/zookeeper.jar"

// A server syncs its log, but not the snapshot that it takes at its first start, and refuses a log without
// a snapshot. A kill, which loses nothing, is the control.
//
//dist:nodes=1 program=zookeeper
func TestPowerFailureAfterFirstStart(t *testing.T) {
	if _, err := os.Stat(jar); err != nil {
		t.Skip("needs Debian's package zookeeper")
	}
	n := dist.Require(t).Node(0)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	client := func(command ...string) {
		t.Helper()
		if _, err := n.Exec(ctx, "java", append([]string{"-cp", jar, "org.apache.zookeeper.ZooKeeperMain", "-server", n.Addr("client")}, command...)...); err != nil {
			t.Fatal(err)
		}
	}
	client("create", "/key", "value")

	n.PowerOff(ctx)
	if err := n.Try().Restart(ctx); err == nil {
		t.Fatal("it starts after a power failure")
	}
	if _, err := n.WaitLog(ctx, "No snapshot found, but there are log entries"); err != nil {
		t.Error(err)
	}

	n.Replace(ctx)
	client("create", "/key", "value")
	n.Kill()
	n.Restart(ctx)
	client("get", "/key")
}
