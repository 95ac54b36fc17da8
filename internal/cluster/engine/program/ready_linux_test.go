package program

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

// dialTo is a Spec.Dial that leads to one server, through a connection that hides its socket.
func dialTo(addr string) func(ctx context.Context, network, _ string) (net.Conn, error) {
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return struct{ net.Conn }{conn}, err
	}
}

func TestHTTPS(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	e := newEngine(t)
	var asked atomic.Int32
	serve := func(auth tls.ClientAuthType) *httptest.Server {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/silent":
				<-r.Context().Done()
			case r.URL.Path != "/health" || asked.Add(1) < 3:
				http.Error(w, "no leader yet", http.StatusServiceUnavailable)
			}
		}))
		s.TLS, s.Config.ErrorLog = &tls.Config{ClientAuth: auth}, log.New(io.Discard, "", 0)
		t.Cleanup(s.Close)
		return s
	}
	secure, mutual, clear := serve(tls.NoClientCert), serve(tls.RequireAnyClientCert), serve(tls.NoClientCert)
	secure.StartTLS()
	mutual.StartTLS()
	clear.Start()

	s := spec(t, "silent", func(p *config.Program) { p.Ready = config.Ready{HTTPS: "client", Path: "/health"} })
	// Build has built the probe, which the start then does not have to do.
	t.Setenv("GOCACHE", "off")
	s.Program.Image, s.Dial = "kv:1", dialTo(secure.Listener.Addr().String())
	startNode(t, &processDaemon{Engine: e}, s)
	if n := asked.Load(); n != 3 {
		t.Errorf("ready after %d requests, of which the third is the first to succeed", n)
	}

	attached := func(ctx context.Context, s *httptest.Server, path string) error {
		v := config.View{Nodes: []config.NodeView{{Name: "node-1", Addr: map[string]string{"client": s.Listener.Addr().String()}}}}
		return Attached(ctx, e, &config.Attach{Ready: config.Ready{HTTPS: "client", Path: path, Timeout: patience}}, v)
	}
	if err := attached(t.Context(), secure, "/health"); err != nil {
		t.Error(buildtest.Explain(err))
	}
	buildtest.WantError(t, attached(t.Context(), secure, "/"), diagnostics.ClusterUnreachable, "asked: GET https://", `HTTP 503 Service Unavailable: "no leader yet"`)
	buildtest.WantError(t, attached(t.Context(), mutual, "/"), diagnostics.ClusterUnreachable, "TLS failed", "certificate required: set ready.cert")
	if err := (&check{}).askHTTP(t.Context(), secure.Listener.Addr().String(), "/"); !errors.As(err, new(hopeless)) {
		t.Errorf("plain HTTP to a server with TLS: %v, want an error that ends the wait", err)
	}
	buildtest.WantError(t, attached(t.Context(), clear, "/"), diagnostics.ClusterUnreachable, "TLS failed", "does not look like a TLS handshake")
	if err := (&check{ready: new(config.Ready), engine: e}).askHTTPS(t.Context(), clear.Listener.Addr().String(), "/"); !errors.As(err, new(noTLS)) {
		t.Errorf("HTTPS to a server without TLS: %v, want a noTLS", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	buildtest.WantError(t, attached(ctx, secure, "/silent"), diagnostics.ClusterUnreachable, "no response in time")

	named := serve(tls.NoClientCert)
	named.TLS.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if hello.ServerName != "api.test" {
			return nil, errors.New("no certificate")
		}
		return nil, nil
	}
	hosts := http.NewServeMux()
	hosts.HandleFunc("api.test/", func(http.ResponseWriter, *http.Request) {})
	named.Config.Handler = hosts
	named.StartTLS()
	buildtest.WantError(t, attached(t.Context(), named, "/"), diagnostics.ClusterUnreachable, "TLS failed", "set ready.server_name")
	if err := (&check{ready: &config.Ready{ServerName: "api.test"}, engine: e}).askHTTPS(t.Context(), named.Listener.Addr().String(), "/"); err != nil {
		t.Errorf("with a server name: %v", err)
	}

	t.Setenv("PATH", "")
	_, err := Build(t.Context(), s.Program, gobuild.Options{}, nil)
	buildtest.WantError(t, err, diagnostics.ProgramProbe, "the go command is not in PATH")
}

// A processDaemon runs containers as processes, and counts the HEALTHCHECKs.
type processDaemon struct {
	engine.Engine
	probes atomic.Int32
}

func (d *processDaemon) Run(ctx context.Context, c engine.Command) (engine.Node, error) {
	if c.Container.Probe && c.Container.Beside {
		d.probes.Add(1)
	}
	c.Container, c.Dir = nil, "/"
	return d.Engine.Run(ctx, c)
}

func TestHealthcheck(t *testing.T) {
	container := func(role string, ready config.Ready, health ...string) (*processDaemon, Spec) {
		s := spec(t, role, func(p *config.Program) { p.Ready = ready })
		s.Program.Image, s.Executable.Health = "kv:1", health
		return &processDaemon{Engine: newEngine(t)}, s
	}

	// It fails the first time, and the third.
	d, s := container("both", config.Ready{}, "/bin/sh", "-c", `echo >>"$0"; echo warming up; test $(wc -l <"$0") = 2`, filepath.Join(t.TempDir(), "runs"))
	s.Program.Env["PATH"] = os.Getenv("PATH")
	n := startNode(t, d, s)
	if n := d.probes.Load(); n != 2 {
		t.Errorf("ready after %d runs of the HEALTHCHECK, want 2", n)
	}
	buildtest.WantError(t, Healthy(t.Context(), d, s, n), diagnostics.ProgramUnhealthy, "the image's HEALTHCHECK: /bin/sh: exit status 1: warming up")

	d, s = container("both", config.Ready{}, "/no/such/check")
	_, err := Start(t.Context(), d, s)
	buildtest.WantError(t, err, diagnostics.ProgramNotReady, "the image's HEALTHCHECK: ", "/no/such/check")

	d, s = container("silent", config.Ready{}, "/bin/true")
	s.Ready = 50 * time.Millisecond
	_, err = Start(t.Context(), d, s)
	buildtest.WantError(t, err, diagnostics.ProgramNotReady, "connection refused")

	// A "ready" setting replaces it, also for later checks.
	for _, ready := range []config.Ready{{TCP: "client"}, {Log: "waiting for peers"}} {
		d, s := container(map[bool]string{true: "listen", false: "silent"}[ready.Log == ""], ready, "/bin/false")
		s.Program.Ports = nil
		if err := Healthy(t.Context(), d, s, startNode(t, d, s)); err != nil {
			t.Error(buildtest.Explain(err))
		}
	}
}

// pgError is an ErrorResponse of PostgreSQL.
func pgError(code, message string) string {
	body := "SFATAL\x00C" + code + "\x00M" + message + "\x00\x00"
	return string(binary.BigEndian.AppendUint32([]byte("E"), uint32(4+len(body)))) + body
}

func TestPostgresAnswers(t *testing.T) {
	for _, tt := range []struct{ port, answer, want string }{
		{"5432", pgError("57P03", "the database system is starting up"), "PostgreSQL says: the database system is starting up (57P03)"},
		{"5432", pgError("57P03", "\x1b[31mred"), "says: [31mred"},
		{"5432", pgError("57P03", "")[:18], "57P03"},
		{"5432", pgError("28000", `role "postgres" does not exist`), ""},
		{"5432", pgError("53300", "57P03"), ""},
		{"5432", "R\x00\x00\x00\x08\x00\x00\x00\x03", ""}, // asks for a password
		{"5432", "ERROR\r\n", ""},
		{"5432", "E\x00\x00\x00\x00C57P03\x00", ""},
		{"5432", "", ""},
		{"15432", pgError("57P03", "not asked"), ""},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			if conn, err := l.Accept(); err == nil {
				io.CopyN(io.Discard, conn, int64(4+len(pgStartup)))
				io.WriteString(conn, tt.answer)
				conn.Close()
			}
		}()
		s := spec(t, "", func(p *config.Program) { p.Ready.TCP = "client" })
		s.Program.Image, s.Dial, s.node().Listen["client"] = "postgres:17", dialTo(l.Addr().String()), "db:"+tt.port
		err = s.check(nil, &config.Expanded{}, true).once(t.Context())
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%q at port %s: %v; want %q", tt.answer, tt.port, err, tt.want)
		}
		l.Close()
	}
}

// TestPostgresRecovery has a real server, which stays in recovery until it is promoted.
func TestPostgresRecovery(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	server, err := exec.LookPath("postgres")
	if debian, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres"); err != nil && len(debian) > 0 {
		server = debian[0]
	} else if err != nil {
		t.Skip("PostgreSQL is not installed")
	}
	if server, err = filepath.EvalSymlinks(server); err != nil {
		t.Fatal(err)
	}
	bin := filepath.Dir(server) + "/"
	const host, port = `{{host (.Listen "client")}}`, `{{port (.Listen "client")}}`
	s := spec(t, "", func(p *config.Program) {
		p.Command, p.Args = []string{server}, []string{"-D", "data", "-h", host, "-p", port, "-k", "", "-c", "hot_standby=off", "-c", "fsync=off"}
		p.Init = [][]string{{bin + "initdb", "-D", "data", "-U", "postgres", "--auth=trust", "--no-sync"}, {"touch", "data/standby.signal"}}
		p.Reset = config.Reset{Mode: "exec", Exec: []string{bin + "pg_ctl", "promote", "-W", "-D", "data"}}
		p.Ports, p.User, p.Stop.Signal = []string{"client"}, "postgres", "SIGINT"
	})
	dir := filepath.Dir(s.node().Dir)
	if err := errors.Join(os.Chmod(dir, 0o755), os.Chmod(filepath.Dir(dir), 0o755)); err != nil { // for the user postgres
		t.Fatal(err)
	}
	e := newEngine(t)
	if err := Prepare(t.Context(), e, s); err != nil {
		t.Fatal(buildtest.Explain(err))
	}
	var n engine.Node
	started := make(chan error, 1)
	go func() {
		var err error
		n, err = Start(t.Context(), e, s)
		started <- err
	}()
	// The server logs each refusal. A second one means that the first has not counted.
	for text := ""; strings.Count(text, "FATAL") < 2 || !strings.Contains(text, "entering standby mode"); {
		select {
		case err := <-started:
			if err == nil {
				n.Kill()
			}
			t.Fatalf("Start returned during the recovery: %s", buildtest.Explain(err))
		case <-time.After(minPause):
			b, _ := os.ReadFile(s.Log)
			text = string(b)
		}
	}
	if err := Reset(t.Context(), e, s); err != nil {
		t.Error(buildtest.Explain(err))
	}
	if err := <-started; err != nil {
		t.Fatal(buildtest.Explain(err))
	}
	defer s.Stop(t.Context(), n)
	if out, err := exec.Command(bin+"psql", "-X", "-c", "select 1", "postgres://postgres@"+s.node().Listen["client"]).CombinedOutput(); err != nil {
		t.Errorf("the first query: %v\n%s", err, out)
	}
}
