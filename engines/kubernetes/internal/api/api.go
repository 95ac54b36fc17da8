// Package api makes requests about pods to Kubernetes. The generated clients of client-go cover all of Kubernetes, which would
// add a minute of CPU time to the build.
package api

import (
	"context"
	"fmt"
	"net/url"

	v1 "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/httpstream"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/remotecommand"
)

// A Client makes the requests. It is safe for concurrent use.
type Client struct {
	config     *rest.Config
	client     *rest.RESTClient
	parameters runtime.ParameterCodec
}

// New returns a client of the API server that a configuration names.
func New(config *rest.Config) (*Client, error) {
	config = rest.CopyConfig(config)
	config.QPS = -1 // by default a client makes 5 requests a second
	scheme := runtime.NewScheme()
	if err := v1.AddToScheme(scheme); err != nil {
		return nil, err
	}
	own := rest.CopyConfig(config)
	own.APIPath, own.GroupVersion = "/api", &v1.SchemeGroupVersion
	own.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	client, err := rest.RESTClientFor(own)
	return &Client{config, client, runtime.NewParameterCodec(scheme)}, err
}

// do makes a request, and returns when ctx is done at the latest. client-go alone would not: it waits indefinitely for a
// credential plugin, for example one that asks the user to log in.
func do(ctx context.Context, r *rest.Request, into runtime.Object) error {
	done := make(chan rest.Result, 1)
	go func() { done <- r.Do(ctx) }()
	select {
	case result := <-done:
		if into == nil {
			return result.Error()
		}
		return result.Into(into)
	case <-ctx.Done():
		return fmt.Errorf("no answer from the API server or the credential plugin: %w", ctx.Err())
	}
}

// Create makes a pod in a namespace.
func (a *Client) Create(ctx context.Context, p *v1.Pod, namespace string) (*v1.Pod, error) {
	made := &v1.Pod{}
	err := do(ctx, a.client.Post().Namespace(namespace).Resource("pods").Body(p), made)
	return made, err
}

// Get returns what is known of a pod.
func (a *Client) Get(ctx context.Context, namespace, name string) (*v1.Pod, error) {
	p := &v1.Pod{}
	err := do(ctx, a.client.Get().Namespace(namespace).Resource("pods").Name(name), p)
	return p, err
}

// List returns the pods of a namespace that have some labels, in the syntax of selectors.
func (a *Client) List(ctx context.Context, namespace, labels string) ([]v1.Pod, error) {
	pods := &v1.PodList{}
	err := do(ctx, a.client.Get().Namespace(namespace).Resource("pods").VersionedParams(&meta.ListOptions{LabelSelector: labels}, a.parameters), pods)
	return pods.Items, err
}

// Delete removes a pod, with no grace period for processes that are still running.
func (a *Client) Delete(ctx context.Context, namespace, name string) error {
	at := int64(0)
	return do(ctx, a.client.Delete().Namespace(namespace).Resource("pods").Name(name).Body(&meta.DeleteOptions{GracePeriodSeconds: &at}), nil)
}

// Attach connects streams to the streams of a pod's container, until the container exits.
func (a *Client) Attach(ctx context.Context, namespace, name, container string, streams remotecommand.StreamOptions) error {
	u := a.client.Post().Resource("pods").Namespace(namespace).Name(name).SubResource("attach").
		VersionedParams(&v1.PodAttachOptions{Container: container, Stdin: true, Stdout: true, Stderr: streams.Stderr != nil}, a.parameters).URL()
	e, err := a.executor(u)
	if err != nil {
		return err
	}
	return e.StreamWithContext(ctx, streams)
}

// executor speaks WebSocket, or SPDY with servers that are older than 1.30.
func (a *Client) executor(u *url.URL) (remotecommand.Executor, error) {
	socket, err := remotecommand.NewWebSocketExecutor(a.config, "GET", u.String())
	if err != nil {
		return nil, err
	}
	spdy, err := remotecommand.NewSPDYExecutor(a.config, "POST", u)
	if err != nil {
		return nil, err
	}
	return remotecommand.NewFallbackExecutor(socket, spdy, func(err error) bool {
		return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
	})
}
