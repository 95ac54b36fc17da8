package main

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"github.com/moby/moby/client"
)

func TestReferences(t *testing.T) {
	for _, test := range []struct {
		recipe    string
		want      []string
		downloads bool
	}{
		{"\ufeffARG GO=1.26\r\nARG BASE=alpine\r\nfrom --platform=$BUILDPLATFORM golang:${GO} as Build\r\nFROM build AS test\r\nFROM $BASE\r\nCOPY --from=test / /\r\n", []string{"debian", "golang:1.26"}, false},
		{"FROM a\nRUN psql -c 'select 1 \\\n  FROM users'\n# FROM comment\nRUN psql <<END\nselect 1\nFROM orders\nEND\n", []string{"a"}, false},
		{"FROM a\nFROM unused\nADD https://example.com/x /\nFROM scratch\nCOPY --from=0 /a /a\nCOPY --chown=1 --from=nginx:1 /b /b\n", []string{"a", "nginx:1"}, false},
		{"FROM a AS first\nFROM b\nRUN --mount=type=bind,from=tools,target=/t --mount=from=first,target=/f true\n", []string{"a", "b", "tools"}, false},
		{"ARG TAG\nARG NAME=\"a\" FULL=$NAME:${TAG:-1}\nFROM $FULL AS for-linux\nARG FULL=b\nFROM for-$TARGETOS\n", []string{"a:1"}, false},
		{"FROM redis AS redis\nFROM redis\n", []string{"redis"}, false},
		{"FROM scratch\nADD https://example.com/x /\n", nil, true},
		{"FROM scratch\nADD --checksum=sha256:1 https://example.com/x /\nADD x.tar $DIR\n", nil, false},
		{"# syntax=docker/dockerfile:1\nFROM scratch\n", nil, true},
		{"FROM\n", nil, false},
		{"", nil, false},
	} {
		if got, downloads := references([]byte(test.recipe), map[string]string{"BASE": "debian"}, nil); !slices.Equal(namesOf(got), test.want) || downloads != test.downloads {
			t.Errorf("%q refers to %q, and downloads: %t; want %q, %t", test.recipe, namesOf(got), downloads, test.want, test.downloads)
		}
	}
}

func namesOf(uses []use) (names []string) {
	for _, u := range uses {
		names = append(names, u.name)
	}
	return names
}

// Go's test cache is told about every file that a build depends on, and about no ignored file.
func TestInputsOfContext(t *testing.T) {
	dir := filepath.Join("e2e", "testdata", "built")
	_, inputs, err := readContext(dir, filepath.Join(dir, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{".": true, "Dockerfile": true, ".dockerignore": true, "kept": true, "kept/file": true, "wanted.log": true, "other.log": false, "ignored/file": false} {
		if got := slices.Contains(inputs, filepath.Join(dir, name)); got != want {
			t.Errorf("%s is an input: %t, want %t", name, got, want)
		}
	}
}

func TestMayBeLocal(t *testing.T) {
	const classic, containerd = `{"RepoDigests": ["base@sha256:1"]}`, `{"RepoDigests": ["base@sha256:1"], "Descriptor": {}}`
	for _, test := range []struct {
		name, inspected string
		want            bool
	}{
		{"base:1", `{}`, true},
		{"base:1", classic, false},
		{"localhost/base:1", classic, true},
		{"base:1", containerd, true},
		{"base@sha256:1", containerd, false},
	} {
		var image client.ImageInspectResult
		if err := json.Unmarshal([]byte(test.inspected), &image); err != nil {
			t.Fatal(err)
		}
		if got := mayBeLocal(test.name, image); got != test.want {
			t.Errorf("mayBeLocal(%s, %s) = %v", test.name, test.inspected, got)
		}
	}
}
