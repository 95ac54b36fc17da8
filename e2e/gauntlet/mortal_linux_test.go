package gauntlet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/workload"
)

// This file has the system and the trial of the cells with a Moment: a server that ends once, in one way.

// asProgram is the first argument with which this binary is the program "mortal".
const asProgram = "mortal"

// programs is the configuration of those cells. It takes the path of this binary.
const programs = `
[program.mortal]
command = [%q, "mortal", '{{.Listen "ping"}}']
ports = ["ping"]
ready = { log = "^listening" }

[program.absent]
like = "mortal"
command = ["no-such-server"]

[program.broken]
package = "./broken"
ports = ["ping"]

[program.job]
command = ["sh", "-c", "trap 'read status <status; exit $status' USR1; echo ready; sleep 1000 & wait"]
ready = { log = "^ready" }
`

func init() {
	if len(os.Args) < 3 || os.Args[1] != asProgram {
		return
	}
	var c cell
	json.Unmarshal([]byte(os.Getenv(envCell)), &c)
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	go func() { // or a panic would be diagnosed as one of an init function
		if err := c.serve(ctx, func() (net.Listener, error) { return net.Listen("tcp", os.Args[2]) }); err != nil {
			log.Fatal(err)
		}
		os.Exit(0)
	}()
	select {}
}

func mortal(ctx context.Context, c cell) error {
	return c.serve(ctx, func() (net.Listener, error) { return dist.Self(ctx).Listen("ping") })
}

// serve answers each connection with a byte.
func (c cell) serve(ctx context.Context, listen func() (net.Listener, error)) error {
	if c.due("start") {
		return c.end()
	}
	l, err := listen()
	if err != nil {
		return err
	}
	fmt.Println("listening")
	context.AfterFunc(ctx, func() { l.Close() })
	for {
		conn, err := l.Accept()
		switch {
		case err != nil && c.due("stop"):
			return c.end()
		case err != nil:
			return nil
		case c.due("request"):
			conn.Close()
			return c.end()
		}
		conn.Write([]byte{1})
		conn.Close()
	}
}

// arm makes the server end at its next start, request or stop.
func (c cell) arm(event string) {
	if c.Way == "failed start" {
		event = "start"
	}
	c.first("at " + event)
}

func (c cell) due(event string) bool {
	return exists(filepath.Join(c.Dir, "at "+event)) && c.first("struck")
}

func (c cell) end() error {
	switch c.Way {
	case "panic":
		panic("corrupt index")
	case "runtime error":
		_ = os.Args[len(os.Args)]
	case "fatal":
		log.Fatal("fatal: corrupt index")
	case "port in use":
		log.Fatal("listen tcp 127.0.0.1:9: bind: address already in use")
	case "recovered":
		fmt.Printf("panic: bad request\n\n%s", debug.Stack())
		log.Fatal("removed from the cluster")
	case "status 0":
		os.Exit(0)
	case "signal":
		syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	case "return":
		return nil
	}
	return errors.New("unknown format")
}

func ping(n *dist.Node) error {
	conn, err := net.Dial("tcp", n.Addr("ping"))
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Read(make([]byte, 1))
	return err
}

// provoke makes the server end now. Like a careless test, it has no use for errors.
func (c cell) provoke(ctx context.Context, n *dist.Node) {
	c.arm("request")
	switch c.Way {
	case "failed start":
		n.Restart(ctx)
	case "return":
		ping(n)
	default:
		ping(n)
		private.Get(n).AwaitExit(ctx, n.Name())
	}
}

// act is the trial's action.
func (c cell) act(ctx context.Context, n *dist.Node) error {
	switch c.Moment {
	case "action":
		c.provoke(ctx, n)
	case "undo":
		explore.Undo(ctx, func(ctx context.Context) error {
			c.provoke(ctx, n)
			return nil
		})
	case "ExpectExit":
		explore.ExpectExit(ctx, n)
		c.provoke(ctx, n)
	case "Wait in action":
		c.provoke(ctx, n)
		n.Wait(ctx)
	case "upgrade":
		c.arm("start")
		return n.Restart(ctx)
	case "RestartAs":
		c.first("struck")
		ctx, cancel := context.WithTimeout(ctx, 0) // as if the build took longer than an action may
		defer cancel()
		return n.RestartAs(ctx, c.Way)
	}
	return nil
}

// mortalPlan holds the steps of the plan that mortalTrial runs.
const mortalPlan = `{"kind": "stop", "nodes": ["node-1"]}, {"healed": true, "kind": "action", "action": "act", "nodes": ["node-1"]}`

func (c cell) mortalTrial(t *explore.T) {
	if c.Moment == "start" {
		c.arm("start")
	}
	ctx, what := t.Context(), dist.Ports("ping")
	if c.Program != "" {
		what = dist.Program(c.Program)
	}
	cluster := dist.Require(t, dist.Nodes(1), what)
	n := cluster.Node(0)
	if c.Program == "" {
		dist.Serve(ctx, n, mortal, c)
	}
	switch c.Moment {
	case "restart":
		c.arm("start")
	case "stop":
		c.arm("stop")
	}
	t.Faults(cluster, explore.Only("stop"), explore.Action("act", c.act))
	if !n.Running() {
		t.Error("Faults has left the node down")
	}
	switch c.Moment {
	case "check", "Await":
		w := workload.Register(t, cluster, new(pinging).dial, workload.Clients(1), workload.Liveness(time.Hour))
		if c.Way == "failed start" {
			n.Kill()
		}
		c.arm("request")
		if c.Moment == "Await" {
			w.Await(math.MaxInt32)(ctx)
		}
		w.Check()
	case "Wait":
		c.provoke(ctx, n.Try())
		n.Wait(ctx)
	case "Pause":
		c.provoke(ctx, n.Try())
		n.Try().Pause()
	case "teardown":
		c.arm("stop")
	case "job":
		n.WriteFile(ctx, "status", []byte(c.Way+"\n"), 0o600)
		syscall.Kill(n.PID(), syscall.SIGUSR1)
		private.Get(n).AwaitExit(ctx, n.Name())
	}
}

// pinging is a register in the test's process that works while its node answers.
type pinging struct {
	node   atomic.Pointer[dist.Node]
	values sync.Map
}

func (p *pinging) dial(n *dist.Node) (workload.RegisterClient, error) {
	p.node.Store(n)
	return p, nil
}

func (p *pinging) Get(_ context.Context, key string) (string, error) {
	value, _ := p.values.LoadOrStore(key, "")
	return value.(string), ping(p.node.Load())
}

func (p *pinging) Put(_ context.Context, key, value string) error {
	p.values.Store(key, value)
	return ping(p.node.Load())
}
