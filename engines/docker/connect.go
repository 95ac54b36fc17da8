package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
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

	"github.com/distkit/dist/internal/cluster/engine/external"
	"github.com/distkit/dist/runtime/diagnostics"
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
// [external.Problem] that says what was tried.
func connect(ctx context.Context) (daemon, error) {
	all, err := candidates(config.LoadDefaultConfigFile(io.Discard))
	if err != nil {
		return daemon{}, &external.Problem{Code: diagnostics.EngineUnavailable, Text: err.Error()}
	}
	var failures external.DialFailures
	for _, c := range all {
		d, err := c.connect(ctx)
		if err == nil {
			return d, nil
		}
		failures.Add(c.source+c.Host, c.explain(err))
	}
	return daemon{}, failures.Problem()
}

// candidates returns the one endpoint that the user has chosen, or else the standard sockets.
func candidates(settings *configfile.ConfigFile) ([]candidate, error) {
	for _, variable := range external.DaemonVariables {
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
	for _, path := range external.StandardSockets() {
		all = append(all, candidate{Endpoint: docker.Endpoint{EndpointMeta: docker.EndpointMeta{Host: "unix://" + path}}})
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

// explain says why no daemon has answered.
func (c candidate) explain(err error) string {
	if path, ok := strings.CutPrefix(c.Host, "unix://"); ok {
		return cmp.Or(external.ProbeSocket(path), reason(err))
	}
	return reason(err)
}
