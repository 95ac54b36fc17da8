package e2e

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/distkit/dist"
)

// serveText has the node print text, and send it to its first client.
func serveText(ctx context.Context, text string) (struct{}, error) {
	fmt.Println("printed-" + text)
	l, err := dist.Self(ctx).Listen("tcp")
	if err != nil {
		return struct{}{}, err
	}
	go func() {
		defer l.Close()
		if c, err := l.Accept(); err == nil {
			io.WriteString(c, "served-"+text+"\n")
			c.Close()
		}
	}()
	return struct{}{}, nil
}

// TestPodLog checks that nothing a node returns, prints or serves is readable in its pod's log, and
// that the pod's spec shows neither the test's environment nor its command line.
//
//dist:nodes=1 ports=tcp
func TestPodLog(t *testing.T) {
	needKubernetes(t)
	text := rand.Text()
	t.Setenv("E2E_TEXT", text)
	n := dist.Require(t).Node(0)
	if _, err := dist.Call(t.Context(), n, echo, "returned-"+text+"\n"); err != nil {
		t.Fatal(err)
	}
	if _, err := dist.Call(t.Context(), n, serveText, text); err != nil {
		t.Fatal(err)
	}
	c, err := net.Dial("tcp", n.Addr("tcp"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got, err := io.ReadAll(c); string(got) != "served-"+text+"\n" {
		t.Fatalf("the node served %q, %v", got, err)
	}
	if _, err := n.WaitLog(t.Context(), "printed-"+text); err != nil {
		t.Fatal(err)
	}
	hostname, err := n.Exec(t.Context(), "cat", "/etc/hostname")
	if err != nil {
		t.Fatal(err)
	}
	pod := "/api/v1/namespaces/default/pods/" + strings.TrimSpace(string(hostname))

	// The log is written asynchronously. Once it has grown by the padding, it has all of the above.
	const padding = 1 << 20
	var before int // the API refuses until the kubelet has reported the container as running
	dist.Eventually(t, time.Minute, func(t testing.TB) { before = len(get(t, pod+"/log")) })
	if _, err := dist.Call(t.Context(), n, echo, strings.Repeat("padding\n", padding/4)); err != nil {
		t.Fatal(err)
	}
	var log string
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if log = get(t, pod+"/log"); len(log) < before+padding {
			t.Errorf("the log has only %d bytes", len(log))
		}
	})
	for _, plain := range []string{"returned-" + text, "printed-" + text, "served-" + text, "padding\n"} {
		if strings.Contains(log, plain) {
			t.Errorf("the pod's log shows %q", plain)
		}
	}
	spec := get(t, pod)
	for _, plain := range append([]string{text}, os.Args[1:]...) {
		if len(plain) > 6 && strings.Contains(spec, plain) { // a short argument may occur by chance
			t.Errorf("the pod's spec shows %q", plain)
		}
	}
}

// get returns the API server's response to a GET of path.
func get(t testing.TB, path string) string {
	t.Helper()
	c, err := rest.HTTPClientFor(config)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := c.Get(config.Host + path)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %s, %v\n%s", path, answer.Status, err, body)
	}
	return string(body)
}
