package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/docker/cli/cli/config"
)

func TestCredentials(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the credential helpers are shell scripts")
	}
	dir := t.TempDir()
	config.SetDir(dir)
	t.Setenv("PATH", dir)
	for name, script := range map[string]string{"good": `echo '{"Username":"helped","Secret":"s"}'`, "locked": "echo the keyring is locked; exit 1"} {
		if err := os.WriteFile(filepath.Join(dir, "docker-credential-"+name), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	const me = `{"auth": "bWU6cHc="}` // me:pw
	for _, test := range []struct{ domain, config, user, err string }{
		{"ghcr.io", `{"auths": {"ghcr.io": ` + me + `}}`, "me", ""},
		{"ghcr.io", `{"auths": {"https://ghcr.io": ` + me + `}}`, "me", ""},
		{"example.com:5000", `{"auths": {"http://example.com:5000/v1/": ` + me + `}}`, "me", ""},
		{"docker.io", `{"auths": {"https://index.docker.io/v1/": ` + me + `}}`, "me", ""},
		{"registry-1.docker.io", `{"auths": {"https://index.docker.io/v1/": ` + me + `}}`, "me", ""},
		{"docker.io", `{"auths": {"docker.io": ` + me + `}}`, "me", ""},
		{"ghcr.io", `{"auths": {"https://ghcr.io.example.com": ` + me + `}}`, "", ""},
		{"ghcr.io", `{"credHelpers": {"ghcr.io": "good"}, "auths": {"ghcr.io": {}}}`, "helped", ""},
		{"ghcr.io", `{"credsStore": "locked", "auths": {"ghcr.io": ` + me + `}}`, "me", ""},
		{"ghcr.io", `{"credsStore": "locked"}`, "", "the keyring is locked"},
		{"ghcr.io", `{"credsStore": "desktop"}`, "", "the credential helper docker-credential-desktop has failed"},
		{"ghcr.io", `{"auths": `, "", "config.json"},
	} {
		if err := os.WriteFile(filepath.Join(dir, "config.json"), []byte(test.config), 0o600); err != nil {
			t.Fatal(err)
		}
		auth, err := credentials(test.domain)
		if auth.Username != test.user || (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) {
			t.Errorf("%s with %s: user %q, %v; want %q, %q", test.domain, test.config, auth.Username, err, test.user, test.err)
		}
	}
}
