//go:build unix

package podnode

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
)

var scale = flag.Int("scale", 450, "nodes of the largest cluster whose control traffic is simulated")

// TestControlTraffic limits how much the test process sends to pods, which here start nothing.
func TestControlTraffic(t *testing.T) {
	const (
		each = 16   // nodes in a pod
		pair = 3000 // nodes whose pairs fit into the memory of a small machine
	)
	dir := t.TempDir()
	l, err := net.Listen("tcp4", "127.0.0.1:0") // so that others who run this have another port
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for _, nodes := range []int{*scale / 9, *scale / 3, *scale} {
		s := &simulation{}
		e := New(s, func() (string, error) { return dir, nil })
		pods := (nodes + each - 1) / each
		addr := func(i int, _ string) string {
			return fmt.Sprintf("127.%d.%d.%d:%s", 200+i/62500, i/250%250, 1+i%250, port)
		}
		var n *Network
		for _, step := range []struct {
			name string
			most int // bytes
			do   func() error
		}{
			{"make pods", (250 + len(fmt.Sprintf("%q", os.Args[1:]))) * pods, func() error { _, err := e.choose(t.Context(), pods, pods); return err }},
			{"join", 80 * nodes * pods, func() (err error) {
				n, err = e.Join(t.Context(), Nodes{Cluster: "c", Count: nodes, Pods: pods, Ports: []string{"a"}, Addr: addr, Behind: addr})
				return err
			}},
			{"start", 250 * nodes, func() error {
				errs := make([]error, nodes)
				var all sync.WaitGroup
				for i := range nodes {
					all.Go(func() {
						_, errs[i] = e.Start(t.Context(), engine.Spec{Away: n.Away(i), Env: []string{"PATH=/bin"}})
					})
				}
				all.Wait()
				return errors.Join(errs...)
			}},
			{"directories", 400 * nodes, func() error {
				for i := range nodes {
					dir := fmt.Sprintf("%s/node-%d", dir, i+1)
					if err := e.Prepare(t.Context(), engine.Directory{Path: dir, Away: n.Away(i)}); err != nil {
						return err
					}
					e.Discard(dir)
				}
				return nil
			}},
			{"isolate one", 400 * pods, func() error { return n.Set(cut(nodes, 1)) }},
			{"cut in halves", 400 * pods, func() error { return n.Set(cut(min(nodes, pair), min(nodes, pair)/2)) }},
		} {
			sent, cpu := s.sent.Load(), processor()
			if err := step.do(); err != nil {
				t.Fatal(err)
			}
			sent, cpu = s.sent.Load()-sent, processor()-cpu
			t.Logf("%5d nodes in %3d pods: %-14s%9d bytes, %v of processor time", nodes, pods, step.name, sent, cpu.Round(time.Millisecond))
			if sent > int64(step.most) {
				t.Errorf("that is more than %d bytes", step.most)
			}
		}
		n.Close()
		e.Close()
	}
}

func processor() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
