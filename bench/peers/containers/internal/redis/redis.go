// Package redis has the test that is measured. The caller supplies its three servers.
package redis

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"strconv"
	"testing"
	"time"
)

const (
	// Image is made by go run ./images in examples/containers.
	Image = "localhost/redis:dist"
	// EnvTests says how many tests to run. Without it they are skipped.
	EnvTests = "PEERS_TESTS"
	// Report is the line that a run prints: when it began, and when the servers of its last test had
	// answered, in Unix nanoseconds.
	Report = "times %d %d\n"
)

var began = time.Now()

// Run runs the tests one after the other. start returns the addresses of three empty servers.
func Run(t *testing.T, start func(*testing.T) []string) {
	tests, _ := strconv.Atoi(os.Getenv(EnvTests))
	if tests == 0 {
		t.Skip("only measures: run by go run ./containers in bench/peers")
	}
	var ready time.Time
	for i := range tests {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			for _, addr := range start(t) {
				increment(t, addr)
			}
			ready = time.Now()
		})
	}
	fmt.Printf(Report, began.UnixNano(), ready.UnixNano())
}

// increment fails unless the server answers, and has no data of an earlier test.
func increment(t *testing.T, addr string) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprint(c, "INCR count\r\n")
	if answer, err := bufio.NewReader(c).ReadString('\n'); answer != ":1\r\n" {
		t.Fatalf("%s answers %q, %v", addr, answer, err)
	}
}
