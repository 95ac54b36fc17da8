package freeaddr

import (
	"context"
	"net"
	"os/exec"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

func TestReserveWhileForking(t *testing.T) {
	testenv.NeedExtended(t)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	for range 4 {
		wg.Go(func() {
			for ctx.Err() == nil {
				exec.Command("/proc/self/exe", "-test.run=^$").Run()
			}
		})
	}
	for range 500 {
		addrs, err := Reserve(1)
		if err != nil {
			t.Fatal(err)
		}
		l, err := net.Listen("tcp", addrs[0])
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}
