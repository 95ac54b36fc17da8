//go:build linux

// Package conformance tests what every backend of network faults has to do to TCP connections,
// as seen from their two ends. The tests of each backend call [Run], and [CheckFields]
// to show that it ignores no field of a condition.
package conformance

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/network"
)

// A Backend is an implementation of [network.Faults] under test.
type Backend struct {
	// Open returns a network of three nodes that lasts until the test ends. It skips the test if this machine cannot create one
	// or, if shaped is set, cannot delay and throttle its traffic.
	Open func(t *testing.T, shaped bool) Network

	// New creates a network without the help of a test, so that it may fail.
	New func() (io.Closer, error)

	Burst  int  // bytes that may pass a bandwidth limit at once
	Aborts bool // the server of a reset connection may get ECONNABORTED instead of ECONNRESET
}

// A Network is the network of one test.
type Network struct {
	network.Faults

	// Connect returns both ends of a new connection from node 0 to another.
	Connect func(to int) (client, server net.Conn)
}

// Run runs the suite. It lowers the process's limit of descriptors for a while, so t must not be parallel.
func Run(t *testing.T, b Backend) {
	t.Run("Delay", b.testDelay)
	t.Run("Bandwidth", b.testBandwidth)
	t.Run("Reset", b.testReset)
	t.Run("NoDescriptors", b.testNoDescriptors)
}

var (
	there = network.Pair{From: 0, To: 1}
	back  = network.Pair{From: 1, To: 0}
)

func (b Backend) testDelay(t *testing.T) {
	const delay = 200 * time.Millisecond // far more than a busy machine needs at its best
	n := b.Open(t, true)
	client, server := n.Connect(1)
	beside, other := n.Connect(2)

	n.set(t, network.Condition{Delay: delay})
	if took := transfer(t, client, server, 1); took < delay {
		t.Errorf("an existing connection took %v despite a delay of %v", took, delay)
	}
	begin := time.Now()
	newClient, newServer := n.Connect(1)
	transfer(t, newClient, newServer, 1)
	if took := time.Since(begin); took < delay {
		t.Errorf("a new connection took %v despite a delay of %v", took, delay)
	}
	wantFaster(t, "the opposite direction", server, client, 1, delay/2)
	wantFaster(t, "a connection to another node", beside, other, 1, delay/2)

	n.set(t, network.Condition{Delay: delay, Jitter: 2 * time.Millisecond})
	const digits = "0123456789"
	begin = time.Now()
	for _, digit := range []byte(digits) {
		if _, err := client.Write([]byte{digit}); err != nil {
			t.Fatal(err)
		}
	}
	if got, took := read(t, server, len(digits)), time.Since(begin); string(got) != digits || took < delay {
		t.Errorf("with jitter, %q arrived after %v; want %q after %v at least", got, took, digits, delay)
	}

	n.set(t, network.Condition{})
	wantFaster(t, "the healed connection", newClient, newServer, 1, delay/2)
}

func (b Backend) testBandwidth(t *testing.T) {
	const size, bandwidth = 256 << 10, 512 << 10
	least := time.Duration(size-b.Burst) * time.Second / bandwidth
	n := b.Open(t, true)
	client, server := n.Connect(1)
	beside, other := n.Connect(2)
	for range 5 {
		transfer(t, client, server, size) // past TCP's slow start
	}

	n.set(t, network.Condition{Bandwidth: bandwidth})
	if took := transfer(t, client, server, size); took < least {
		t.Errorf("an existing connection took %v, want %v at least", took, least)
	}
	newClient, newServer := n.Connect(1)
	begin := time.Now()
	go func() { // the close must not overtake the data
		newClient.Write(make([]byte, size))
		newClient.Close()
	}()
	newServer.SetReadDeadline(begin.Add(timeout))
	got, err := io.Copy(io.Discard, newServer)
	if took := time.Since(begin); got != size || err != nil || took < least {
		t.Errorf("a new connection delivered %d bytes in %v (%v), want %d in %v at least", got, took, err, size, least)
	}
	wantFaster(t, "a connection to another node", beside, other, size, least/2)

	n.set(t, network.Condition{})
	wantFaster(t, "the healed connection", client, server, size, least/2)
}

func (b Backend) testReset(t *testing.T) {
	n := b.Open(t, false)
	beside, other := n.Connect(2)
	for _, pair := range []network.Pair{there, back} {
		client, server := n.Connect(1)
		transfer(t, client, server, 1) // the previous reset does not affect a new connection
		count, err := n.Reset([]network.Pair{pair})
		if _, ok := errors.AsType[*network.Unsupported](err); ok {
			t.Skip(err)
		}
		if count != 1 || err != nil {
			t.Fatalf("Reset(%v) = %d, %v; want 1", pair, count, err)
		}
		if err := readError(client); !errors.Is(err, unix.ECONNRESET) {
			t.Errorf("after Reset(%v), the client reads %v", pair, err)
		}
		if err := readError(server); !errors.Is(err, unix.ECONNRESET) && !(b.Aborts && errors.Is(err, unix.ECONNABORTED)) {
			t.Errorf("after Reset(%v), the server reads %v", pair, err)
		}
		transfer(t, beside, other, 1)
	}
}

// Running out of descriptors, at whichever step, must not be reported as a lack of support.
func (b Backend) testNoDescriptors(t *testing.T) {
	b.Open(t, false).Close()
	var was unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &was); err != nil {
		t.Fatal(err)
	}
	const lowest = 3
	open := countDescriptors(t)
	for limit := lowest; limit <= open+60; limit++ {
		// Package syscall leaks a pipe when it fails to fork into a user namespace.
		leaked := max(countDescriptors(t)-open, 0)
		if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: uint64(limit + leaked), Max: was.Max}); err != nil {
			t.Fatal(err)
		}
		n, err := b.New()
		unix.Setrlimit(unix.RLIMIT_NOFILE, &was)
		if err == nil {
			n.Close()
			if limit == lowest {
				t.Error("there were enough descriptors from the start")
			}
			return
		}
		if _, unsupported := errors.AsType[*network.Unsupported](err); unsupported || !errors.Is(err, unix.EMFILE) {
			t.Fatalf("with %d descriptors: %v", limit+leaked, err)
		}
	}
	t.Error("60 free descriptors are not enough")
}

func countDescriptors(t *testing.T) int {
	t.Helper()
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(open)
}

// set applies a condition to what node 0 sends to node 1. The zero condition heals it.
func (n Network) set(t *testing.T, c network.Condition) {
	t.Helper()
	var conditions map[network.Pair]network.Condition
	if c != (network.Condition{}) {
		conditions = map[network.Pair]network.Condition{there: c}
	}
	if err := n.Set(conditions); err != nil {
		t.Fatal(err)
	}
}

const timeout = time.Minute

// transfer sends size bytes and returns how long they took to arrive.
func transfer(t *testing.T, from, to net.Conn, size int) time.Duration {
	t.Helper()
	begin := time.Now()
	go from.Write(make([]byte, size)) // if this fails, so does the read
	read(t, to, size)
	return time.Since(begin)
}

// wantFaster fails unless a transfer beats the limit. It tries several times, since a busy machine delays some transfers.
func wantFaster(t *testing.T, what string, from, to net.Conn, size int, limit time.Duration) {
	t.Helper()
	var took time.Duration
	for range 10 {
		if took = transfer(t, from, to, size); took < limit {
			return
		}
	}
	t.Errorf("%s took %v, want less than %v", what, took, limit)
}

func read(t *testing.T, c net.Conn, size int) []byte {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(timeout))
	data := make([]byte, size)
	if _, err := io.ReadFull(c, data); err != nil {
		t.Fatal(err)
	}
	return data
}

func readError(c net.Conn) error {
	c.SetReadDeadline(time.Now().Add(timeout))
	_, err := c.Read(make([]byte, 1))
	return err
}
