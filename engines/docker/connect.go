package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/docker/cli/cli/config"
	"github.com/docker/cli/cli/config/configfile"
	clicontext "github.com/docker/cli/cli/context"
	"github.com/docker/cli/cli/context/docker"
	"github.com/docker/cli/cli/context/store"
	"github.com/docker/cli/cli/flags"
	"github.com/docker/cli/opts"
	"github.com/moby/moby/client"
	"github.com/spf13/pflag"

	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine/plugin"
)

// A daemon is a connection to Docker or Podman.
type daemon struct {
	client  *client.Client
	address string // as the user knows it; the client of an ssh:// host has a placeholder
	podman  bool
}

// A candidate is where a daemon may listen.
type candidate struct {
	docker.Endpoint
	source string // precedes the host in messages: "DOCKER_HOST="; "" for a standard socket
}

// pingTimeout is how long a candidate may take to answer.
const pingTimeout = 10 * time.Second

// connect finds the daemon that the docker or podman command would use. Its error is a
// [plugin.Problem] that says what was tried.
func connect(ctx context.Context) (daemon, error) {
	all, err := candidates(config.LoadDefaultConfigFile(io.Discard))
	if err != nil {
		return daemon{}, &plugin.Problem{Code: diagnostics.EngineUnavailable, Text: err.Error()}
	}
	var tried []string
	cause := "" // the first failure at a socket that exists
	for _, c := range all {
		d, err := c.connect(ctx)
		if err == nil {
			return d, nil
		}
		why, missing := c.explain(err)
		tried = append(tried, c.source+c.Host+": "+why)
		if !missing {
			cause = cmp.Or(cause, tried[len(tried)-1])
		}
	}
	if len(tried) == 1 {
		return daemon{}, &plugin.Problem{Code: diagnostics.EngineUnavailable, Text: tried[0]}
	}
	return daemon{}, &plugin.Problem{Code: diagnostics.EngineUnavailable, Text: cmp.Or(cause, "neither Docker nor Podman answers"), Details: tried}
}

// candidates returns the one endpoint that the user has chosen, or else the standard sockets.
// dist tries the same sockets before it builds this engine: keep internal/engine/plugin/daemon.go in step.
func candidates(settings *configfile.ConfigFile) ([]candidate, error) {
	for _, variable := range []string{"DOCKER_HOST", "CONTAINER_HOST"} {
		if host := os.Getenv(variable); host != "" {
			endpoint, err := hostEndpoint(host)
			if err != nil {
				return nil, fmt.Errorf("%s=%s: %w", variable, host, err)
			}
			return []candidate{{endpoint, variable + "="}}, nil
		}
	}
	if name := cmp.Or(os.Getenv("DOCKER_CONTEXT"), settings.CurrentContext, "default"); name != "default" {
		endpoint, err := contextEndpoint(name)
		if err != nil {
			return nil, fmt.Errorf("read the Docker context %s: %w", name, err)
		}
		return []candidate{{endpoint, "the Docker context " + name + ", "}}, nil
	}
	var all []candidate
	rootless := os.Getenv("XDG_RUNTIME_DIR")
	for _, s := range []struct{ dir, socket string }{{"/var/run", "docker.sock"}, {rootless, "docker.sock"}, {"/run", "podman/podman.sock"}, {rootless, "podman/podman.sock"}} {
		if s.dir != "" {
			all = append(all, candidate{Endpoint: docker.Endpoint{EndpointMeta: docker.EndpointMeta{Host: "unix://" + s.dir + "/" + s.socket}}})
		}
	}
	return all, nil
}

// hostEndpoint combines a host with DOCKER_TLS, DOCKER_TLS_VERIFY and DOCKER_CERT_PATH.
func hostEndpoint(host string) (endpoint docker.Endpoint, err error) {
	// The library reads the variables as the defaults of the docker command's flags.
	options, none := flags.NewClientOptions(), new(pflag.FlagSet)
	options.InstallFlags(none)
	// Moby's client, and so earlier releases of dist, take a path alone as a request for TLS.
	options.TLS = options.TLS || os.Getenv("DOCKER_CERT_PATH") != ""
	options.SetDefaultOptions(none)
	if endpoint.Host, err = opts.ParseHost(options.TLS, host); err != nil || !options.TLS || !strings.HasPrefix(endpoint.Host, "tcp://") {
		return endpoint, err
	}
	tls := options.TLSOptions
	endpoint.SkipTLSVerify = tls.InsecureSkipVerify
	endpoint.TLSData, err = clicontext.TLSDataFromFiles(tls.CAFile, tls.CertFile, tls.KeyFile)
	return endpoint, err
}

// contextEndpoint reads what "docker context create" has stored.
func contextEndpoint(name string) (docker.Endpoint, error) {
	contexts := store.New(config.ContextStoreDir(), store.NewConfig(nil,
		store.EndpointTypeGetter(docker.DockerEndpoint, func() any { return new(docker.EndpointMeta) })))
	metadata, err := contexts.GetMetadata(name)
	if err != nil {
		return docker.Endpoint{}, err
	}
	endpoint, err := docker.EndpointFromContext(metadata)
	if err != nil {
		return docker.Endpoint{}, err
	}
	return docker.WithTLSData(contexts, name, endpoint)
}

func (c candidate) connect(ctx context.Context) (daemon, error) {
	options, err := c.ClientOpts()
	if err != nil {
		return daemon{}, err
	}
	// Podman takes a second to report its version, but names itself in every response.
	var podman atomic.Bool
	api, err := client.New(append(options, client.WithHTTPResponseHook(func(r *http.Response) {
		if r.Header.Get("Libpod-API-Version") != "" {
			podman.Store(true)
		}
	}))...)
	if err != nil {
		return daemon{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if _, err := api.Ping(ctx, client.PingOptions{NegotiateAPIVersion: true}); err != nil {
		api.Close()
		return daemon{}, err
	}
	return daemon{client: api, address: c.Host, podman: podman.Load()}, nil
}

// explain says why no daemon has answered, and whether the socket is missing altogether.
func (c candidate) explain(err error) (why string, missing bool) {
	if path, ok := strings.CutPrefix(c.Host, "unix://"); ok {
		conn, dialErr := net.Dial("unix", path)
		switch {
		case dialErr == nil:
			conn.Close()
		case errors.Is(dialErr, syscall.ENOENT):
			return "there is no such socket", true
		case errors.Is(dialErr, syscall.ECONNREFUSED):
			return "the socket is there, but nobody listens", false
		default:
			return reason(dialErr), false
		}
	}
	return reason(err), false
}
