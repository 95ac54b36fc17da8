// Package redis tests a database that runs in a container, as a user of its own, with its data in a
// volume. go run ./images makes the image.
package redis

import (
	"bufio"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

// ask sends a command, and returns the first line of the answer.
func ask(t *testing.T, n *dist.Node, command string) string {
	t.Helper()
	c, err := net.DialTimeout("tcp", n.Addr("client"), 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprintf(c, "%s\r\n", command)
	answer, err := bufio.NewReader(c).ReadString('\n')
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return answer
}

//dist:nodes=1 program=redis optional
func TestKeepsWhatItHasAcknowledged(t *testing.T) {
	n := dist.Require(t).Node(0)
	for i := range 100 {
		if got := ask(t, n, "INCR count"); got != fmt.Sprintf(":%d\r\n", i+1) {
			t.Fatalf("the answer is %q", got)
		}
	}
	n.Kill()
	n.Restart(t.Context())
	if got := ask(t, n, "INCR count"); got != ":101\r\n" {
		t.Errorf("100 writes were acknowledged, and the next one contains the answer %q", got)
	}
}
