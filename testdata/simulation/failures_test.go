package simulation

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has the searches that fail.

// noise differs between the runs of a trial, because Linux chooses the addresses in the auxiliary vector at random.
var noise = sync.OnceValue(func() *rand.Rand {
	var addresses uintptr
	for _, entry := range must(unix.Auxv()) {
		addresses += entry[1]
	}
	return rand.New(rand.NewPCG(uint64(addresses), 0))
})

func isSimulated() bool { return strings.HasPrefix(os.Args[0], "/simulation/") }

func recurse(depth int) int { return recurse(depth+1) + 1 }

var hoard [][]byte

func misbehave(_ context.Context, way string) error {
	if way == "none" || way == "real" && isSimulated() {
		return nil
	}
	go func() {
		switch way {
		case "panic":
			panic("corrupt index")
		case "nil":
			*[]*int{nil}[len(hoard)] = 1
		case "fatal":
			new(sync.Mutex).Unlock()
		case "overflow":
			debug.SetMaxStack(1 << 20)
			recurse(0)
		case "exec":
			exec.Command("/bin/true").Run()
		case "call":
			syscall.PtraceDetach(0)
		case "spin":
			for flag := new(bool); !*flag; {
			}
		case "memory":
			for range 3 << 10 {
				block := make([]byte, 1<<20)
				for i := 0; i < len(block); i += 4096 {
					block[i] = 1
				}
				hoard = append(hoard, block)
				time.Sleep(time.Microsecond)
			}
		case "diverge":
			conn, _ := net.Dial("udp", "127.0.0.2:9")
			fmt.Fprint(conn, "noise=", noise().Int())
		case "hang":
			return
		}
		log.Fatal("fatal: corrupt index")
	}()
	select {}
}

//dist:nodes=2 simulate
func TestMisbehave(t *testing.T) {
	if os.Getenv("WAY") == "deadlock" && isSimulated() {
		select {}
	}
	explore.Run(t, func(t *explore.T) { dist.Do(t.Context(), dist.Require(t).Node(0), misbehave, os.Getenv("WAY")) })
}

//dist:nodes=1 program=server simulate
func TestProgramPanics(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		n := dist.Require(t).Node(0)
		syscall.Kill(n.PID(), syscall.SIGUSR2)
		n.Wait(t.Context())
	})
}

// TestRare fails in few trials, and only with exactly their timing.
//
//dist:nodes=2 program=server simulate
func TestRare(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		t.Faults(dist.Require(t), explore.Only("kill", "pause"))
		if rand.New(rand.NewPCG(uint64(time.Now().UnixMicro()), 0)).IntN(5) == 0 {
			if os.Getenv("WAY") == "call" {
				syscall.PtraceDetach(0)
			}
			t.Error("bad luck")
		}
	})
}

//dist:nodes=1 simulate
func TestCheckAfterRun(t *testing.T) {
	var lost atomic.Int64
	explore.Run(t, func(t *explore.T) { lost.Add(int64(dist.Require(t).Size())) })
	if lost.Load() > 0 {
		t.Error("writes were lost")
	}
}

//dist:nodes=1 program=server simulate
func TestForeignProgram(t *testing.T) {
	explore.Run(t, func(t *explore.T) { dist.Require(t).Node(0).RestartAs(t.Context(), "foreign") })
}

//dist:nodes=1 ports=http simulate
func TestRandomNumbers(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		t.Errorf("drew %s and %d", dist.Require(t).Node(0).Addr("http"), rand.Uint64())
	})
}
