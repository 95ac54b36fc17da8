//go:build linux

package runs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/distkit/dist/engines/docker/e2e/images"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// Wherever the docker command finds a daemon, an image is built and a container starts.
func TestRemoteDaemons(t *testing.T) {
	t.Parallel()
	local := images.Need(t).DaemonHost()
	if _, err := exec.LookPath("docker"); err != nil {
		t.Skip("needs the docker command")
	}
	// httptest has a certificate for the loopback address. The client presents it, too.
	server := httptest.NewTLSServer(nil)
	server.Close()
	certificate := server.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(certificate.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: server.TLS.Certificates, ClientAuth: tls.RequireAnyClientCert})
	if err != nil {
		t.Fatal(err)
	}
	forward(t, l)
	secure := "tcp://" + l.Addr().String()

	dir := t.TempDir()
	public := &fstest.MapFile{Data: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]})}
	if err := os.CopyFS(dir, fstest.MapFS{
		"ca.pem": public, "cert.pem": public,
		"key.pem": {Data: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})},
		"bin/ssh": {Mode: 0o755, Data: fmt.Appendf(nil, "#!/bin/sh\nexec docker --host '%s' system dial-stdio\n", local)},
	}); err != nil {
		t.Fatal(err)
	}
	env := []string{"DOCKER_HOST=", "DOCKER_CONFIG=" + filepath.Join(dir, "config"), "PATH=" + filepath.Join(dir, "bin") + ":" + os.Getenv("PATH")}
	create := exec.Command("docker", "context", "create", "secure", "--docker", "host="+secure+",ca=ca.pem,cert=cert.pem,key=key.pem")
	create.Dir, create.Env = dir, append(os.Environ(), env...)
	if out, err := create.CombinedOutput(); err != nil {
		t.Fatalf("docker context create: %v\n%s", err, out)
	}
	for name, test := range map[string]struct {
		env    []string
		status int
		says   string
	}{
		"variables":       {[]string{"DOCKER_HOST=" + secure, "DOCKER_TLS_VERIFY=1", "DOCKER_CERT_PATH=" + dir}, 0, "PASS"},
		"context":         {[]string{"DOCKER_CONTEXT=secure"}, 0, "PASS"},
		"ssh":             {[]string{"DOCKER_HOST=ssh://me@127.0.0.1:1"}, 0, "PASS"},
		"unknown context": {[]string{"DOCKER_CONTEXT=other"}, 1, `cause: +read the Docker context other: .*not found`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := e2e.NewRun(t, tests, "", "-test.run=^TestBuilt$")
			r.Cmd.Env = append(append(r.Cmd.Env, env...), test.env...)
			r.Check(t, test.status, test.says)
			gone(t, r)
		})
	}
}
