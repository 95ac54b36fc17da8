// Package selfsigned creates certificates for the examples.
package selfsigned

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A Pair is a certificate and its key, in PEM.
type Pair struct{ Certificate, Key []byte }

// New returns a Pair for 127.0.0.1 that is valid for a day.
func New(t testing.TB) Pair {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	self := &x509.Certificate{
		Subject: pkix.Name{CommonName: "example"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(24 * time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, self, self, public, private)
	require.NoError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	return Pair{pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})}
}

// Roots returns a pool that trusts only the certificate.
func (p Pair) Roots() *x509.CertPool {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(p.Certificate)
	return roots
}
