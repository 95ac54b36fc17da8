// Package e2e has tests of nodes in pods, on the Kubernetes that KUBECONFIG names.
package e2e

import (
	"os"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/distkit/dist/engines/kubernetes/internal/api"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

// client makes requests to that Kubernetes.
var (
	client *api.Client
	config *rest.Config
)

func needKubernetes(t testing.TB) {
	t.Helper()
	file := os.Getenv("KUBECONFIG")
	if file == "" {
		t.Skip("KUBECONFIG names no Kubernetes")
	}
	var err error
	config, err = clientcmd.BuildConfigFromFlags("", file)
	if err == nil {
		client, err = api.New(config)
	}
	if err != nil {
		t.Fatal(err)
	}
}
