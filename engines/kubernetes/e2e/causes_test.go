package e2e

import (
	"context"
	"crypto/rand"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/distkit/dist"
)

func wait(ctx context.Context, _ string) (string, error) {
	<-ctx.Done()
	return "", nil
}

// TestCalled waits for a call to a node, and says when the node is there. TestCauses and TestLost run it.
//
//dist:nodes=1
func TestCalled(t *testing.T) {
	there := os.Getenv("E2E_THERE")
	if there == "" {
		t.Skip("other tests run this one")
	}
	c := dist.Require(t)
	if err := os.WriteFile(there, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if there != os.DevNull {
		_, err := dist.Call(t.Context(), c.Node(0), wait, "")
		t.Error(err)
	}
}

// called is a run of TestCalled.
func called(t *testing.T, there string, env ...string) (cmd *exec.Cmd, out *strings.Builder) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd, out = exec.CommandContext(t.Context(), self, "-test.run=^TestCalled$", "-test.v", "-test.timeout=2m"), &strings.Builder{}
	cmd.Env = append(append(os.Environ(), "E2E_THERE="+there), env...)
	cmd.Stdout, cmd.Stderr = out, out
	return cmd, out
}

func says(t *testing.T, out string, want ...string) {
	t.Helper()
	for _, w := range want {
		if !regexp.MustCompile(w).MatchString(out) {
			t.Errorf("%q is not in\n%s", w, out)
		}
	}
}

// post creates an object in Kubernetes.
func post(t *testing.T, method, path, body string) {
	t.Helper()
	c, err := rest.HTTPClientFor(config)
	if err != nil {
		t.Fatal(err)
	}
	r, err := http.NewRequestWithContext(context.WithoutCancel(t.Context()), method, config.Host+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	}
	answer, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if text, _ := io.ReadAll(answer.Body); answer.StatusCode >= 300 {
		t.Fatalf("%s %s: %s\n%s", method, path, answer.Status, text)
	}
}

// namespace creates a namespace with the policy "restricted".
func namespace(t *testing.T) string {
	t.Helper()
	name := "dist-test-" + strings.ToLower(rand.Text()[:10])
	post(t, http.MethodPost, "/api/v1/namespaces", `{"metadata": {"name": "`+name+`", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`)
	t.Cleanup(func() { post(t, http.MethodDelete, "/api/v1/namespaces/"+name, "") })
	return name
}

// TestCauses checks that the test is told why a pod cannot be created or scheduled.
func TestCauses(t *testing.T) {
	needKubernetes(t)
	t.Run("restricted", func(t *testing.T) {
		cmd, out := called(t, os.DevNull, "DIST_KUBERNETES_NAMESPACE="+namespace(t))
		if err := cmd.Run(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	for _, test := range []struct {
		name string
		env  func(t *testing.T) string
		want []string
	}{
		{"quota", func(t *testing.T) string {
			n := namespace(t)
			post(t, http.MethodPost, "/api/v1/namespaces/"+n+"/resourcequotas", `{"metadata": {"name": "small"}, "spec": {"hard": {"limits.memory": "1Gi"}}}`)
			// A controller would do this.
			post(t, http.MethodPatch, "/api/v1/namespaces/"+n+"/resourcequotas/small/status", `{"status": {"hard": {"limits.memory": "1Gi"}, "used": {"limits.memory": "0"}}}`)
			return "DIST_KUBERNETES_NAMESPACE=" + n
		}, []string{`DIST-ENGINE-START`, `exceeded quota: small, requested: limits.memory=2Gi, used: limits.memory=0, limited: limits.memory=1Gi`}},
		{"unschedulable", func(t *testing.T) string {
			t.Setenv("DIST_KUBERNETES_MEMORY", "100Ti")
			t.Setenv("DIST_KUBERNETES_SCHEDULE_TIMEOUT", "1s")
			return "DIST_KUBERNETES_MEMORY_REQUEST=100Ti"
		}, []string{`DIST-ENGINE-START`, `not been scheduled in 1s: .*Insufficient memory`, `schedule_timeout`}},
		{"image", func(*testing.T) string { return "DIST_KUBERNETES_IMAGE=localhost/nothing:1" }, []string{`DIST-ENGINE-IMAGE`, `localhost/nothing:1`}},
		{"no such namespace", func(*testing.T) string { return "DIST_KUBERNETES_NAMESPACE=nowhere" }, []string{`namespaces "nowhere" not found`}},
		{"no shell", func(*testing.T) string { return "DIST_KUBERNETES_IMAGE=localhost/pause:latest" }, []string{`DIST-ENGINE-START`, `"sh"`}},
		{"no cluster", func(*testing.T) string { return "KUBECONFIG=/dev/null" }, []string{`DIST-ENGINE-UNAVAILABLE`, `KUBECONFIG=/dev/null`}},
		{"nobody listens", func(t *testing.T) string { return "KUBECONFIG=" + through(t, "127.0.0.1:1") }, []string{`DIST-ENGINE-UNAVAILABLE`, `connection refused`}},
	} {
		t.Run(test.name, func(t *testing.T) {
			cmd, out := called(t, os.DevNull, test.env(t))
			if err := cmd.Run(); err == nil {
				t.Error("it has passed")
			}
			says(t, out.String(), test.want...)
		})
	}
}

// through returns a configuration in which the API server has another address.
func through(t *testing.T, addr string) string {
	t.Helper()
	c, err := clientcmd.LoadFromFile(os.Getenv("KUBECONFIG"))
	if err != nil {
		t.Fatal(err)
	}
	for _, cluster := range c.Clusters {
		cluster.Server = "https://" + addr
	}
	file := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*c, file); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestLost checks that the test is told why a node has disappeared during a call.
func TestLost(t *testing.T) {
	needKubernetes(t)
	for _, test := range []struct {
		name string
		lose func(t *testing.T, pod string, p *proxy)
		want string
	}{
		{"evicted", func(t *testing.T, pod string, _ *proxy) {
			post(t, http.MethodPost, "/api/v1/namespaces/"+pod+"/eviction", `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "`+path.Base(pod)+`"}}`)
		}, `somebody (has deleted|deletes) it`},
		{"API server away", func(t *testing.T, _ string, p *proxy) {
			p.stop()
			time.AfterFunc(5*time.Second, p.start)
		}, `API server`},
	} {
		t.Run(test.name, func(t *testing.T) {
			p := newProxy(t)
			there, namespace := filepath.Join(t.TempDir(), "there"), namespace(t)
			cmd, out := called(t, there, "KUBECONFIG="+through(t, p.addr), "DIST_KUBERNETES_NAMESPACE="+namespace)
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			dist.Eventually(t, time.Minute, func(t testing.TB) {
				if _, err := os.Stat(there); err != nil {
					t.Error(err)
				}
			})
			pods, err := client.List(t.Context(), namespace, "dist.run")
			if err != nil || len(pods) != 1 {
				t.Fatalf("the run has %d pods, %v", len(pods), err)
			}
			test.lose(t, namespace+"/pods/"+pods[0].Name, p)
			cmd.Wait()
			says(t, out.String(), `DIST-NODE-POD-GONE`, test.want)
			dist.Eventually(t, time.Minute, func(t testing.TB) {
				if pods, err := client.List(context.Background(), namespace, "dist.run"); err != nil || len(pods) > 0 {
					t.Errorf("left: %d pods, %v", len(pods), err)
				}
			})
		})
	}
}

// A proxy forwards to the API server, and can be stopped.
type proxy struct {
	t    *testing.T
	addr string
	to   string

	mu    sync.Mutex
	l     net.Listener
	conns []net.Conn
}

func newProxy(t *testing.T) *proxy {
	u, err := url.Parse(config.Host)
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{t: t, addr: "127.0.0.1:0", to: u.Host}
	p.start()
	t.Cleanup(p.stop)
	return p
}

func (p *proxy) start() {
	l, err := net.Listen("tcp", p.addr)
	if err != nil {
		p.t.Error(err)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.l, p.addr = l, l.Addr().String()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			there, err := net.Dial("tcp", p.to)
			if err != nil {
				c.Close()
				continue
			}
			p.mu.Lock()
			p.conns = append(p.conns, c, there)
			p.mu.Unlock()
			go io.Copy(c, there)
			go io.Copy(there, c)
		}
	}()
}

func (p *proxy) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.l.Close()
	for _, c := range p.conns {
		c.Close()
	}
}
