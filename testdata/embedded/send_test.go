package embedded

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// An account has no socket. Its peers reach it in memory.
type account struct{ deposits atomic.Int64 }

func (a *account) deposit() (int64, error) { return a.deposits.Add(1), nil }

type bank struct {
	*dist.Cluster
	accounts *dist.Servers[*account]
}

func newBank(t testing.TB) bank {
	c := dist.Require(t)
	return bank{c, dist.Embed(t.Context(), c, func(context.Context, *dist.Node) (*account, error) { return new(account), nil })}
}

// send gives up after a second.
func (b bank) send(ctx context.Context, from, to int) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := dist.Send(ctx, b.Node(from), b.Node(to), "Deposit", func(context.Context) (int64, error) { return b.accounts.On(b.Node(to)).deposit() })
	return err
}

func (b bank) deposits(i int) int64 { return b.accounts.On(b.Node(i)).deposits.Load() }

func TestSendReturnsTheResults(t *testing.T) {
	b, sentinel := newBank(t), errors.New("the very error")
	if n, err := dist.Send(t.Context(), b.Node(0), b.Node(1), "Fail", func(context.Context) (int, error) { return 7, sentinel }); n != 7 || err != sentinel {
		t.Errorf("Send returns %d, %v", n, err)
	}
}

func TestSendUnderFaults(t *testing.T) {
	for name, inject := range map[string]func(bank){
		"sender isolated":   func(b bank) { b.Isolate(b.Node(0)) },
		"receiver isolated": func(b bank) { b.Isolate(b.Node(1)) },
		"link cut":          func(b bank) { b.Link(b.Node(0), b.Node(1)).Cut() },
		"link too slow":     func(b bank) { b.Link(b.Node(0), b.Node(1)).Delay(time.Minute, 0) },
		"sender killed":     func(b bank) { b.Node(0).Kill() },
		"receiver killed":   func(b bank) { b.Node(1).Kill() },
		"sender paused":     func(b bank) { b.Node(0).Pause() },
		"receiver paused":   func(b bank) { b.Node(1).Pause() },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBank(t)
			must(t, b.send(t.Context(), 0, 1))
			inject(b)
			if err := b.send(t.Context(), 0, 1); err == nil || b.deposits(1) != 1 {
				t.Errorf("Send returns %v, and the receiver has %d deposits", err, b.deposits(1))
			}
		})
	}
}

func TestSendBesideAndAfterFaults(t *testing.T) {
	b, ctx := newBank(t), t.Context()
	b.Isolate(b.Node(0))
	if must(t, b.send(ctx, 1, 2)); b.send(ctx, 0, 2) == nil {
		t.Error("a request has crossed the partition")
	}
	b.Heal()
	b.Node(2).Kill()
	b.Node(2).Restart(ctx)
	b.Link(b.Node(0), b.Node(2)).Delay(100*time.Millisecond, 0)
	began := time.Now()
	if must(t, b.send(ctx, 0, 2)); b.deposits(2) != 1 || time.Since(began) < 100*time.Millisecond {
		t.Errorf("the restarted node has %d deposits after %v", b.deposits(2), time.Since(began))
	}
}

func TestSendLosesItsReply(t *testing.T) {
	b := newBank(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	b.Link(b.Node(0), b.Node(1)).Delay(100*time.Millisecond, 0)
	_, err := dist.Send(ctx, b.Node(0), b.Node(1), "Deposit", func(context.Context) (int64, error) {
		b.Link(b.Node(1), b.Node(0)).Cut()
		return b.accounts.On(b.Node(1)).deposit()
	})
	if !errors.Is(err, context.DeadlineExceeded) || b.deposits(1) != 1 {
		t.Errorf("Send returns %v, and the receiver has %d deposits", err, b.deposits(1))
	}
}

// The variable BUG makes the client repeat a deposit whose result it does not know.
func TestSearchOfSend(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		b := newBank(t)
		ctx, stop := context.WithCancel(t.Context())
		var ordered int64
		done := make(chan struct{})
		go func() {
			defer close(done)
			for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
				ordered++
				for b.send(ctx, 0, 1) != nil && ctx.Err() == nil && os.Getenv("BUG") != "" {
					time.Sleep(10 * time.Millisecond)
				}
			}
		}()
		t.Faults(b.Cluster, explore.Only("lost-message"))
		stop()
		if <-done; b.deposits(1) > ordered {
			t.Error("a deposit has been made twice")
		}
	})
}
