// Package macos tries one feature in each test. TestMacOSFeatures runs it with the code of
// the macOS build, and knows which tests have to fail, and with what message.
package macos

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Error(err)
		}
	}
}

func echo(_ context.Context, s string) (string, error) { return s, nil }

//dist:nodes=2 ports=peer
func TestNodes(t *testing.T) {
	n := dist.Require(t).Node(0)
	check(t, n.Pause(), n.Resume(), n.Kill(), n.Restart(t.Context()))
	if got, err := dist.Call(t.Context(), n, echo, "x"); got != "x" {
		t.Errorf("echo: %q, %v", got, err)
	}
}

func listen(ctx context.Context) error {
	_, err := dist.Self(ctx).Listen("peer")
	return err
}

//dist:nodes=2 ports=peer
func TestServe(t *testing.T) {
	c := dist.Require(t)
	check(t, c.Serve(t.Context(), listen), c.Node(0).Kill(), c.Node(0).Restart(t.Context()))
}

//dist:nodes=1 program=sleeper
func TestProgramAndDamage(t *testing.T) {
	ctx, n := t.Context(), dist.Require(t).Node(0)
	check(t, n.WriteFile(ctx, "data", []byte("abc"), 0o600), n.Pause(), n.Resume(), n.Kill(), n.Disk().Files("data").Truncate(1), n.Restart(ctx))
	if out, err := n.Exec(ctx, "cat", n.Dir()+"/data"); len(out) == 0 || len(out) >= 3 {
		t.Errorf("the truncated file: %q, %v", out, err)
	}
}

//dist:nodes=2 ports=peer
func TestPartition(t *testing.T) {
	c := dist.Require(t)
	c.Isolate(c.Node(0))
}

//dist:nodes=1
func TestPowerOff(t *testing.T) { dist.Require(t).Node(0).PowerOff(t.Context()) }

//dist:nodes=1
func TestDiskFull(t *testing.T) { dist.Require(t).Node(0).Disk().Full() }

//dist:nodes=1
func TestClock(t *testing.T) { dist.Require(t).Node(0).Clock().Step(time.Second) }

//dist:nodes=1 program=boxed
func TestContainer(t *testing.T) { dist.Require(t) }

func fill(ctx context.Context, _ struct{}) (struct{}, error) {
	explore.Ack(ctx, "a")
	return struct{}{}, nil
}

func verify(context.Context, []string) (struct{}, error) { return struct{}{}, nil }

//dist:nodes=1
func TestCrashes(t *testing.T) {
	explore.Crashes(t, dist.Require(t).Node(0), fill, verify)
}

var idle = explore.Started(func(context.Context, *dist.Node) error { return nil })

//dist:nodes=3 ports=peer
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) { t.Faults(dist.Require(t), idle) })
}

//dist:nodes=3 ports=peer
func TestExploreOnlyPartitions(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		t.Faults(dist.Require(t), idle, explore.Only("partition"))
	})
}
