package simbuild

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/gobuild"
)

// listed returns a package as go list describes it. The packages of example.com/app are those under test.
func listed(t *testing.T, importPath string, imports ...string) gobuild.Package {
	t.Helper()
	p := gobuild.Package{ImportPath: importPath, Imports: imports}
	p.DepOnly = !strings.HasPrefix(importPath, "example.com/app")
	module := fmt.Sprintf(`{"Path": %q, "Main": %t}`, p.Path(), !p.DepOnly)
	if err := json.Unmarshal([]byte(module), &p.Module); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestEmbeddable(t *testing.T) {
	const (
		dist    = "github.com/distkit/dist"
		hpack   = "golang.org/x/net/http2/hpack"
		http2   = "golang.org/x/net/http2"
		backoff = "github.com/cenkalti/backoff/v5"
		locks   = "example.com/locks" // imports files
		files   = "example.com/files"
		server  = "example.com/server" // imports backoff
		app     = "example.com/app"
	)
	for _, tt := range []struct {
		name    string
		imports []string // of the test files, apart from dist
		want    []string // apart from the package under test
	}{
		{"only dist imports its libraries", nil, nil},
		{"a test imports one too", []string{locks}, []string{locks, files}},
		{"a server imports one too", []string{server}, []string{server, backoff}},
		{"a shared library has no server", []string{http2}, []string{http2}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			packages := []gobuild.Package{
				listed(t, hpack),
				listed(t, backoff),
				listed(t, files),
				listed(t, locks, files),
				listed(t, dist, hpack, backoff, locks),
				listed(t, http2, hpack),
				listed(t, server, backoff),
				listed(t, app),
				listed(t, app+" ["+app+".test]", append(tt.imports, dist)...),
			}
			var got []string
			for _, p := range embeddable(packages) {
				got = append(got, p.Path())
			}
			slices.Sort(got)
			if want := slices.Sorted(slices.Values(append(tt.want, app))); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
