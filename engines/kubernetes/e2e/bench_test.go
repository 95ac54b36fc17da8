package e2e

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// BenchmarkDeadline fails unless its pod may live for hours. TestBenchmarkDeadline runs it.
//
//dist:nodes=1
func BenchmarkDeadline(b *testing.B) {
	needKubernetes(b)
	n := dist.Require(b).Node(0)
	pods, err := client.List(b.Context(), os.Getenv("DIST_KUBERNETES_NAMESPACE"), "dist.run")
	if err != nil || len(pods) != 1 {
		b.Fatalf("there are %d pods, %v", len(pods), err)
	}
	if d := time.Duration(*pods[0].Spec.ActiveDeadlineSeconds) * time.Second; d < 11*time.Hour {
		b.Errorf("the pod is ended after %v", d)
	}
	for b.Loop() {
		if _, err := dist.Call(b.Context(), n, echo, ""); err != nil {
			b.Fatal(err)
		}
	}
}

// TestBenchmarkDeadline checks that -timeout, which does not limit benchmarks, does not limit their pods.
func TestBenchmarkDeadline(t *testing.T) {
	needKubernetes(t)
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$", "-test.bench=Deadline", "-test.benchtime=1x", "-test.timeout=10m")
	cmd.Env = append(os.Environ(), "DIST_KUBERNETES_NAMESPACE="+namespace(t))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Error(err)
	}
	says(t, string(out), `ns/op`)
}
