// Package search has simulated searches written for release 6a951742, with the plans that it saved.
// Each finds a bug, unless FIXED is set. With OTHER, the same trial fails another check.
package search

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

// lease is how long the worker may be silent before it loses its job.
const lease = 2 * time.Second

// A jobLog has one byte for each record. The job exists while it has been added as often as it has been dropped.
type jobLog struct{ file *os.File }

func (l jobLog) append(records string) {
	if _, err := l.file.WriteString(records); err != nil {
		panic(err)
	}
	if err := l.file.Sync(); err != nil {
		panic(err)
	}
}

// requeue is rare, and writes to the same file as the heartbeat. So only its name tells a crash point in it from the others.
func (l jobLog) requeue() {
	if os.Getenv("FIXED") != "" {
		l.append("-+")
		return
	}
	l.append("-")
	l.append("+")
}

func logPath(ctx context.Context) string { return filepath.Join(dist.Self(ctx).Dir(), "jobs") }

// supervise logs a heartbeat, and queues the job again once the worker's lease has expired.
func supervise(ctx context.Context) error {
	file, err := os.OpenFile(logPath(ctx), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	jobs, worker := jobLog{file}, dist.Self(ctx).Group("worker").Addrs("ping")[0]
	go func() {
		for expiry := time.Now().Add(lease); ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			if answers(worker) {
				expiry = time.Now().Add(lease)
			}
			jobs.append(".")
			if time.Now().After(expiry) {
				expiry = time.Now().Add(time.Hour)
				jobs.requeue()
			}
		}
	}()
	return nil
}

func answers(addr string) bool {
	const timeout = 100 * time.Millisecond
	conn, err := net.DialTimeout("tcp", addr, timeout)
	if err != nil {
		return false
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(timeout))
	_, err = io.ReadAll(conn)
	return err == nil
}

func answerPings(ctx context.Context) error {
	listener, err := dist.Self(ctx).Listen("ping")
	if err != nil {
		return err
	}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			conn.Close()
		}
	}()
	return nil
}

func hasJob(ctx context.Context, _ struct{}) (bool, error) {
	records, err := os.ReadFile(logPath(ctx))
	return bytes.Count(records, []byte("-")) == bytes.Count(records, []byte("+")), err
}

func keepsJob(t *explore.T) {
	c := dist.Require(t)
	c.Group("worker").Serve(t.Context(), answerPings)
	c.Group("supervisor").Serve(t.Context(), supervise)
	t.Faults(c, explore.Lease(lease), explore.Only("kill", "kill-at", "pause"))
	time.Sleep(time.Second) // of simulated time, in which a requeue that has begun ends
	ok, err := dist.Call(t.Context(), c.Group("supervisor").Node(0), hasJob, struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	if !ok && os.Getenv("OTHER") != "" {
		t.Fatal("the index is corrupt")
	}
	if !ok {
		t.Fatal("the job is lost")
	}
}

//dist:nodes=1 group=supervisor simulate
//dist:nodes=1 group=worker ports=ping
func TestRareCode(t *testing.T) { explore.Run(t, keepsJob) }

//dist:nodes=1 group=supervisor simulate
//dist:nodes=1 group=worker ports=ping
func TestKnown(t *testing.T) { explore.Run(t, keepsJob) }
