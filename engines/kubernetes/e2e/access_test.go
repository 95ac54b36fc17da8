package e2e

import (
	"crypto/tls"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"testing"

	"github.com/distkit/dist"
)

// TestAccess starts a program that becomes ready by HTTPS, and checks that the test, a command and
// the program see the same files in the pod.
//
//dist:nodes=1 program=https
func TestAccess(t *testing.T) {
	needKubernetes(t)
	n, ctx := dist.Require(t).Node(0), t.Context()
	const data = "binary\x00\xff\n"
	if err := n.WriteFile(ctx, "written", []byte(data), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := n.Exec(ctx, "sh", "-c", "cp written copied && cat copied"); string(out) != data {
		t.Fatalf("the command printed %q, %v", out, err)
	}
	if got, err := n.ReadFile(ctx, "copied"); string(got) != data {
		t.Errorf("read %q, %v", got, err)
	}
	if _, err := n.ReadFile(ctx, "missing"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("read a missing file: %v", err)
	}
	if _, err := n.Exec(ctx, "sh", "-c", "exit 3"); err == nil {
		t.Error("a command that fails returns no error")
	}

	insecure := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	answer, err := (&http.Client{Transport: insecure}).Get("https://" + n.Addr("web") + "/copied")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if got, err := io.ReadAll(answer.Body); string(got) != data {
		t.Errorf("the program served %q, %v", got, err)
	}
}
