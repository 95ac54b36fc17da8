package readiness

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/config"
)

// ask asks the server at an address once, as for a node of an attached cluster.
func ask(t *testing.T, addr string) error { return askWith(t, addr, config.Ready{GRPC: "rpc"}) }

func askWith(t *testing.T, addr string, ready config.Ready) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	v := config.View{Nodes: []config.NodeView{{Name: "node-1", Addr: map[string]string{"rpc": addr}}}}
	e := process.New()
	if err := program.BuildProbe(t.Context(), &ready, e.Root); err != nil {
		return err
	}
	return program.Attached(ctx, e, &config.Attach{Name: "kv", Ready: ready}, v)
}

func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// serve is a gRPC server with services of its own.
func serve(t *testing.T, register func(*grpc.Server), opts ...grpc.ServerOption) (addr string) {
	l, s := listen(t), grpc.NewServer(opts...)
	register(s)
	go s.Serve(l)
	t.Cleanup(s.Stop)
	return l.Addr().String()
}

func want(t *testing.T, err error, text string) {
	t.Helper()
	if text == "" && err != nil || text != "" && (err == nil || !strings.Contains(err.Error(), text)) {
		t.Errorf("error %v; want %q", err, text)
	}
}

func TestStates(t *testing.T) {
	h := health.NewServer()
	addr := serve(t, func(s *grpc.Server) { healthpb.RegisterHealthServer(s, h) })
	want(t, ask(t, addr), "")
	h.SetServingStatus("", healthpb.HealthCheckResponse_NOT_SERVING)
	want(t, ask(t, addr), "NOT_SERVING")
	h.SetServingStatus("", healthpb.HealthCheckResponse_UNKNOWN)
	want(t, ask(t, addr), ": UNKNOWN")
	h.SetServingStatus("", healthpb.HealthCheckResponse_SERVING)
	want(t, ask(t, addr), "")
}

func TestNoHealthService(t *testing.T) {
	want(t, ask(t, serve(t, func(*grpc.Server) {})), `does not have the service grpc.health.v1.Health; register it, or say ready = { tcp = "rpc" }`)
}

// answers is a health service that answers as it is told.
type answers struct {
	healthpb.UnimplementedHealthServer
	check func(ctx context.Context) error
}

func (a answers) Check(ctx context.Context, _ *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	return &healthpb.HealthCheckResponse{Status: healthpb.HealthCheckResponse_SERVING}, a.check(ctx)
}

func TestErrors(t *testing.T) {
	for _, test := range []struct {
		err  error
		want string
	}{
		{status.Error(codes.Unavailable, "no leader: 100% lost, \u00e9t\u00e9"), "gRPC status UNAVAILABLE: \"no leader: 100% lost, \u00e9t\u00e9\""},
		{status.Error(codes.NotFound, ""), "gRPC status NOT_FOUND"},
		{status.Error(codes.Unimplemented, ""), "register it"},
	} {
		a := answers{check: func(context.Context) error { return test.err }}
		want(t, ask(t, serve(t, func(s *grpc.Server) { healthpb.RegisterHealthServer(s, a) })), test.want)
	}
}

// TestLargeHeaders: they go on in CONTINUATION frames.
func TestLargeHeaders(t *testing.T) {
	a := answers{check: func(ctx context.Context) error {
		return grpc.SetTrailer(ctx, metadata.Pairs("x-much", strings.Repeat("much ", 8<<10)))
	}}
	want(t, ask(t, serve(t, func(s *grpc.Server) { healthpb.RegisterHealthServer(s, a) })), "")
}

func TestOthers(t *testing.T) {
	h1, h2 := listen(t), listen(t)
	go http.Serve(h1, nil)
	want(t, ask(t, h1.Addr().String()), `speaks HTTP/1, not gRPC; if it is an HTTP server, say ready = { http = "rpc" }`)

	var both http.Protocols
	both.SetUnencryptedHTTP2(true)
	s := &http.Server{Protocols: &both, Handler: http.NotFoundHandler()}
	go s.Serve(h2)
	t.Cleanup(func() { s.Close() })
	want(t, ask(t, h2.Addr().String()), "HTTP 404 from a server that does not speak gRPC")

	rude := listen(t)
	go func() {
		for {
			conn, err := rude.Accept()
			if err != nil {
				return
			}
			conn.Close()
		}
	}()
	if err := ask(t, rude.Addr().String()); err == nil {
		t.Error("a server that hangs up is ready")
	}
	rude.Close()
	want(t, ask(t, rude.Addr().String()), "connection refused")
}

func TestTLS(t *testing.T) {
	source := httptest.NewTLSServer(nil)
	source.Close()
	cert, h := source.TLS.Certificates[0], health.NewServer()
	secure := func(auth tls.ClientAuthType) string {
		creds := credentials.NewTLS(&tls.Config{Certificates: []tls.Certificate{cert}, ClientAuth: auth})
		return serve(t, func(s *grpc.Server) { healthpb.RegisterHealthServer(s, h) }, grpc.Creds(creds))
	}
	open, mutual := secure(tls.NoClientCert), secure(tls.RequireAnyClientCert)
	want(t, ask(t, open), "")
	want(t, ask(t, mutual), "TLS failed")

	byName := credentials.NewTLS(&tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		return map[string]*tls.Certificate{"api.test": &cert}[hello.ServerName], nil
	}})
	named := serve(t, func(s *grpc.Server) { healthpb.RegisterHealthServer(s, h) }, grpc.Creds(byName))
	want(t, ask(t, named), "set ready.server_name")
	want(t, askWith(t, named, config.Ready{GRPC: "rpc", ServerName: "api.test"}), "")

	ready := config.Ready{GRPC: "rpc", Cert: filepath.Join(t.TempDir(), "cert"), Key: filepath.Join(t.TempDir(), "key")}
	want(t, askWith(t, mutual, ready), "read ready.cert")
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	want(t, err, "")
	want(t, os.WriteFile(ready.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}), 0o600), "")
	want(t, os.WriteFile(ready.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600), "")
	want(t, askWith(t, mutual, ready), "")

	h.Shutdown()
	want(t, ask(t, open), "NOT_SERVING")
	want(t, askWith(t, mutual, ready), "NOT_SERVING")
}
