package workload_test

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

// kv is the adapter of testdata/kv.
type kv struct {
	net.Conn
	answers *bufio.Reader
}

func dialKV(n *dist.Node) (workload.RegisterClient, error) {
	conn, err := net.Dial("tcp", n.Addr("client"))
	return kv{conn, bufio.NewReader(conn)}, err
}

func (c kv) Get(ctx context.Context, key string) (string, error) {
	deadline, _ := ctx.Deadline()
	c.SetDeadline(deadline)
	if _, err := fmt.Fprintln(c, key); err != nil {
		return "", err
	}
	answer, err := c.answers.ReadString('\n')
	return strings.TrimSpace(answer), err
}

func (c kv) Put(ctx context.Context, key, value string) error {
	_, err := c.Get(ctx, key+" "+value)
	return err
}

var runs = flag.Int("runs", 1, "how many histories TestNoUnknown checks")

// Pauses outlast the timeout, so that many writes are unanswered, and take effect later.
//
//dist:nodes=1 program=kv
func TestNoUnknown(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for i := 0; i < *runs && !t.Failed(); i++ {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			c := dist.Require(t)
			w := workload.Register(t, c, dialKV, workload.Clients(32-8*(i%4)), workload.Timeout(20*time.Millisecond))
			nemesis.Run(t, c, nemesis.Options{Rounds: 4, Lasting: [2]time.Duration{20 * time.Millisecond, 100 * time.Millisecond}, After: w.Await(1000)},
				nemesis.Pause(nemesis.Any), nemesis.Kill(nemesis.Any))
			w.Check()
		})
	}
}

//dist:nodes=1 program=kv group=db
//dist:nodes=1 program=kv group=other
//dist:nodes=1 program=kv group=spare late
func TestCheckHeals(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	db, other := c.Group("db"), c.Group("other")
	w := workload.Register(t, db, dialKV)
	c.Isolate(db.Node(0))
	db.Node(0).Kill()
	other.Node(0).Pause()
	w.Check()
	if c.Group("spare").Node(0).Running() {
		t.Error("the late node was started")
	}

	j := &judge{TB: t}
	workload.Register(j, c, func(n *dist.Node) (workload.RegisterClient, error) { return dialKV(other.Node(0)) }, workload.AnyNode()).Check()
	if j.want(); !strings.Contains(j.logs.String(), "there was no fault") || !strings.Contains(j.logs.String(), "without spare-1") {
		t.Error("want no fault left, and a note on the late node")
	}

	j = &judge{TB: t}
	w = workload.Register(j, db, dialKV, workload.NoRestart(), workload.Timeout(100*time.Millisecond))
	db.Node(0).Kill()
	w.Check()
	j.want("no node is running", "the last fault: db-1 killed")
}
