package simulation

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has a server whose rare code writes to the same file, with the same function, as its ordinary work.

const waitTimeout = 2 * time.Second

// A jobLog has one byte for each record. The node has a job while it has taken as many as it has dropped.
type jobLog struct{ file *os.File }

func (l jobLog) append(records string) {
	must(l.file.WriteString(records))
	if err := l.file.Sync(); err != nil {
		panic(err)
	}
}

// work logs a heartbeat, and queues its job again if the worker has been silent for too long.
func (l jobLog) work(isSilent bool) {
	l.append(".")
	switch {
	case !isSilent:
	case os.Getenv("WAY") == "branch":
		l.append("-")
		l.append("+")
	default:
		l.requeue()
	}
}

func (l jobLog) requeue() {
	switch os.Getenv("FIXED") {
	case "1":
		l.append("-+")
	case "moved":
		l.note()
		l.file.WriteString("-")
		l.file.WriteString("+")
	default:
		l.append("-")
		l.append("+")
	}
}

func (l jobLog) note() { l.append("!") }

func jobLogOf(ctx context.Context) string { return filepath.Join(dist.Self(ctx).Dir(), "jobs") }

func superviseWorker(ctx context.Context) error {
	l := jobLog{must(os.OpenFile(jobLogOf(ctx), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600))}
	worker, deadline := dist.Self(ctx).Group("worker").Addrs("ping")[0], time.Now().Add(waitTimeout)
	periodically(ctx, 50*time.Millisecond, func(int) {
		if answers(worker) {
			deadline = time.Now().Add(waitTimeout)
		}
		isSilent := time.Now().After(deadline)
		if isSilent {
			deadline = time.Now().Add(time.Hour)
		}
		l.work(isSilent)
	})
	return nil
}

func answers(addr string) bool {
	conn, err := net.DialTimeout("tcp", addr, 100*time.Millisecond)
	if err != nil {
		return false
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(100 * time.Millisecond))
	_, err = io.ReadAll(conn)
	return err == nil
}

func answerPings(ctx context.Context) error {
	listener := must(dist.Self(ctx).Listen("ping"))
	periodically(ctx, 0, func(int) {
		if conn, err := listener.Accept(); err == nil {
			conn.Close()
		}
	})
	return nil
}

func hasJob(ctx context.Context, _ int) (bool, error) {
	records, err := os.ReadFile(jobLogOf(ctx))
	return bytes.Count(records, []byte("-")) == bytes.Count(records, []byte("+")), err
}

//dist:nodes=1 group=supervisor simulate
//dist:nodes=1 group=worker ports=ping
func TestRareCode(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Group("worker").Serve(t.Context(), answerPings)
		c.Group("supervisor").Serve(t.Context(), superviseWorker)
		t.Faults(c, explore.Lease(waitTimeout), explore.Only("kill", "kill-at", "pause"))
		time.Sleep(time.Second)
		if !must(dist.Call(t.Context(), c.Group("supervisor").Node(0), hasJob, 0)) {
			t.Fatal("the job is lost")
		}
	})
}
