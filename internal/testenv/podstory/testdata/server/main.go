// The server has a critical section without a lock. On one processor only a preemption gets two workers into it.
package main

import (
	"fmt"
	"os"
	"runtime"
	"sync/atomic"
	"time"
)

var inside atomic.Int32

func work() {
	for range time.Tick(time.Millisecond) {
		if inside.Add(1) > 1 {
			panic("two workers inside")
		}
		inside.Add(-1)
	}
}

func main() {
	runtime.GOMAXPROCS(1)
	mode, err := os.ReadFile("mode")
	if err != nil {
		panic(err)
	}
	if string(mode) == "racy" {
		go work()
	}
	fmt.Println("ready")
	work()
}
