//go:build linux

package serve

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
)

// handles flushes when it is told to stop, in one of the ways that main functions do.
func handles(ctx context.Context, how string) error {
	flush := func(ctx context.Context) error {
		// The pipe makes the goroutine wait for I/O, and not look busy.
		cmd := exec.CommandContext(ctx, "true")
		if out, _ := cmd.StdoutPipe(); cmd.Start() == nil {
			io.Copy(io.Discard, out)
		}
		if err := cmd.Wait(); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dist.Self(ctx).Dir(), "flushed"), nil, 0o600)
	}
	signals := make(chan os.Signal, 2)
	if how == "only reloads" {
		signal.Notify(signals, syscall.SIGHUP)
		<-ctx.Done()
		return flush(context.WithoutCancel(ctx))
	}
	signal.Notify(signals, syscall.SIGTERM)
	switch how {
	case "exits in the background":
		go func() {
			<-signals
			flush(ctx)
			os.Exit(0)
		}()
		return http.ListenAndServe("127.0.0.1:0", nil)
	case "gives up at a second signal":
		select {
		case <-signals:
		case <-ctx.Done():
		}
		go func() {
			<-signals
			os.Exit(3)
		}()
	case "closes its server":
		srv := &http.Server{Addr: "127.0.0.1:0"}
		go func() {
			<-signals
			srv.Close()
		}()
		srv.ListenAndServe()
	case "leaves it to a new goroutine":
		go func() {
			<-signals
			go flush(ctx)
		}()
		return nil
	case "hangs":
		<-signals
		<-crash
	case "returns early": // as ListenAndServe does, while Shutdown is still at work
		closed := make(chan struct{})
		go func() {
			<-signals
			close(closed)
			<-crash
		}()
		<-closed
		return nil
	case "fails":
		go func() { // a worker is not a handler, although it also wakes
			<-ctx.Done()
			<-crash
		}()
		<-signals
		return errors.New("flush failed")
	case "raises it again":
		<-signals
		flush(ctx)
		signal.Reset(syscall.SIGTERM)
		syscall.Kill(os.Getpid(), syscall.SIGTERM)
		select {}
	default:
		<-signals
	}
	return flush(ctx)
}

func TestStopSignals(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, how := range []string{
		"returns", "only reloads", "exits in the background", "gives up at a second signal", "raises it again",
		"closes its server", "leaves it to a new goroutine",
	} {
		t.Run(how, func(t *testing.T) {
			n, ctx := dist.Require(t, dist.Nodes(1), dist.Reuse()).Node(0), t.Context()
			dist.Serve(ctx, n, handles, how)
			n.Restart(ctx) // the end of the test stops it once more
			if _, err := n.ReadFile(ctx, "flushed"); err != nil {
				t.Error(err)
			}
		})
	}
}

// exitOnSignal stands for a TestMain that cleans up after Ctrl-C.
func exitOnSignal(context.Context) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	go func() {
		<-signals
		os.Exit(1)
	}()
	return nil
}

//dist:nodes=1
func TestOlderHandler(t *testing.T) {
	t.Parallel()
	n, ctx := dist.Require(t).Node(0), t.Context()
	n.Do(ctx, exitOnSignal)
	n.Serve(ctx, flushes)
	n.Stop(ctx)
	if _, err := n.ReadFile(ctx, "flushed"); err != nil {
		t.Error(err)
	}
}
