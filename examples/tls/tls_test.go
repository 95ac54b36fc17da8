package tls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/selfsigned"
)

//dist:nodes=3 program=etcd
func TestPartition(t *testing.T) {
	file, roots := certificate(t)
	c := dist.Require(t, dist.Args(
		"--cert-file="+file, "--key-file="+file,
		"--peer-cert-file="+file, "--peer-key-file="+file, "--peer-trusted-ca-file="+file+".crt",
	))
	client := &http.Client{Timeout: time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	defer client.CloseIdleConnections()
	post := func(addr, path string) error {
		r, err := client.Post("https://"+addr+path, "application/json", strings.NewReader(`{"key": "aw=="}`))
		if err != nil {
			return err
		}
		defer r.Body.Close()
		if r.StatusCode != http.StatusOK {
			return errors.New(r.Status)
		}
		return nil
	}
	put := func(n *dist.Node) error { return post(n.Addr("client"), "/v3/kv/put") }
	writes := func(n *dist.Node) {
		dist.Eventually(t, time.Minute, func(t testing.TB) { require.NoError(t, put(n)) })
	}

	n := c.Node(0)
	writes(n)
	dist.Eventually(t, time.Minute, func(t testing.TB) { // a reset may overtake the alert
		require.ErrorContains(t, post(n.Addr("peer"), "/version"), "certificate required")
	})
	c.Isolate(n)
	require.Error(t, put(n), "a minority has acknowledged a write")
	writes(c.Node(1))
	c.Heal()
	writes(n)
}

// certificate writes a self-signed certificate for 127.0.0.1 and its key to file, and the certificate alone to file.crt.
func certificate(t *testing.T) (file string, roots *x509.CertPool) {
	pair := selfsigned.New(t)
	file = filepath.Join(t.TempDir(), "etcd")
	require.NoError(t, os.WriteFile(file+".crt", pair.Certificate, 0o600))
	require.NoError(t, os.WriteFile(file, append(pair.Certificate, pair.Key...), 0o600))
	return file, pair.Roots()
}
