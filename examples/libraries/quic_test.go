package libraries

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/quic-go/quic-go/http3"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// startHTTP3 starts a server that echoes the bodies of requests.
func startHTTP3(ctx context.Context) error {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return err
	}
	conn, err := net.ListenPacket("udp", dist.Self(ctx).ListenAddr("quic"))
	if err != nil {
		return err
	}
	server := &http3.Server{
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: private}}},
		Handler:   http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) }),
	}
	go server.Serve(conn)
	return nil
}

func echoHTTP3(_ context.Context, addr string) error {
	transport := &http3.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer transport.Close()
	sent := bytes.Repeat([]byte("hello"), 20_000)
	reply, err := (&http.Client{Transport: transport}).Post("https://"+addr, "text/plain", bytes.NewReader(sent))
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	if got, err := io.ReadAll(reply.Body); !bytes.Equal(got, sent) {
		return fmt.Errorf("the echo has %d of %d bytes: %v", len(got), len(sent), err)
	}
	return nil
}

//dist:nodes=2 ports=quic simulate
func TestQUIC(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		ctx := t.Context()
		server, client := c.Node(0), c.Node(1)
		server.Do(ctx, startHTTP3)
		addr := server.Addr("quic")
		if err := echoHTTP3(ctx, addr); err != nil {
			t.Fatal(err)
		}
		c.Isolate(server)
		if dist.Do(ctx, client.Try(), echoHTTP3, addr) == nil {
			t.Error("a request has crossed the partition")
		}
		c.Heal()
		if err := dist.Do(ctx, client, echoHTTP3, addr); err != nil {
			t.Error(err)
		}
	})
}
