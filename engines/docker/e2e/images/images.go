// Package images makes the images that the tests with containers run, which need no registry.
package images

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/moby/moby/client"

	"github.com/distkit/dist/engines/docker/internal/imagelock"
)

//go:embed Dockerfile
var recipe []byte

// Make builds localhost/dist-tests:one, :two, :broken and :database, once. It returns the daemon that DOCKER_HOST names, or nil
// if DOCKER_HOST is unset and no daemon answers.
var Make = sync.OnceValues(func() (daemon *client.Client, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute) // it may compile the standard library, on a busy machine
	defer cancel()
	if daemon, err = client.New(client.FromEnv); err == nil {
		_, err = daemon.Ping(ctx, client.PingOptions{})
	}
	if err != nil {
		if os.Getenv("DOCKER_HOST") == "" {
			return nil, nil
		}
		return nil, err
	}
	files, err := root(ctx)
	if err != nil {
		return nil, err
	}
	unlock, err := imagelock.Lock(ctx, "localhost/dist-tests", nil) // other packages make them, too
	if err != nil {
		return nil, err
	}
	defer unlock()
	for _, target := range []string{"one", "two", "broken", "database"} {
		if err := build(ctx, daemon, target, files); err != nil {
			return nil, fmt.Errorf("make the image %s: %w", target, err)
		}
	}
	return daemon, nil
})

// Need returns the daemon that has the images, and skips the test where there is none.
func Need(t *testing.T) *client.Client {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("nodes are containers on Linux only")
	}
	daemon, err := Make()
	if err != nil {
		t.Fatal(err)
	}
	if daemon == nil {
		t.Skip("there is no Docker and no Podman: start one, and set DOCKER_HOST unless it is at Docker's usual socket")
	}
	return daemon
}

// IsPodman reports whether the daemon is Podman.
func IsPodman(t *testing.T) bool {
	t.Helper()
	version, err := Need(t).ServerVersion(t.Context(), client.ServerVersionOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return len(version.Components) > 0 && version.Components[0].Name == "Podman Engine"
}

// Direct reports whether tests without links reach containers at the containers' own addresses: the
// daemon is Docker, and its networks are on this machine.
func Direct(t *testing.T) bool {
	t.Helper()
	made, err := Need(t).NetworkCreate(t.Context(), "dist-direct-"+rand.Text(), client.NetworkCreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer Need(t).NetworkRemove(t.Context(), made.ID, client.NetworkRemoveOptions{})
	_, err = net.InterfaceByName("br-" + made.ID[:12])
	return err == nil
}

// root is an archive of all files of the images, whose program is package server.
func root(ctx context.Context) ([]byte, error) {
	dir, err := os.MkdirTemp("", "dist-images-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "server")
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", file, "github.com/distkit/dist/engines/docker/e2e/server")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build the server of the images: %w\n%s", err, out)
	}
	server, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return archive(fstest.MapFS{
		"server":     {Data: server, Mode: 0o755},
		"etc/passwd": {Data: []byte("root:x:0:0::/:/\nguest:x:1000:1000::/:/\n"), Mode: 0o644},
		"etc/group":  {Data: []byte("root:x:0:\nguest:x:1000:\n"), Mode: 0o644},
		"data":       {Mode: os.ModeDir | 0o777},
		"var/db":     {Mode: os.ModeDir | 0o700, Sys: &tar.Header{Uid: 1000, Gid: 1000}},
		"var/db/own": {Mode: 0o600, Sys: &tar.Header{Uid: 1000, Gid: 1000}},
		"tmp":        {Mode: os.ModeDir | 0o777},
	})
}

func archive(files fstest.MapFS) ([]byte, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	err := errors.Join(w.AddFS(files), w.Close())
	return b.Bytes(), err
}

// labelSource is the label that holds the digest of an image's build context.
const labelSource = "source-digest"

// build has the daemon build the image of one stage of the recipe, unless the image is up to date. It does not rely on the
// classic builder's cache, whose lookup fails if another package's test removes an image.
func build(ctx context.Context, daemon *client.Client, target string, files []byte) error {
	context, err := archive(fstest.MapFS{"Dockerfile": {Data: recipe, Mode: 0o644}, "root.tar": {Data: files, Mode: 0o644}})
	if err != nil {
		return err
	}
	name, source := "localhost/dist-tests:"+target, fmt.Sprintf("%x", sha256.Sum256(context))
	if image, err := daemon.ImageInspect(ctx, name); err == nil && image.Config != nil && image.Config.Labels[labelSource] == source {
		return nil
	}
	build, err := daemon.ImageBuild(ctx, bytes.NewReader(context), client.ImageBuildOptions{
		Target: target, Tags: []string{name}, Labels: map[string]string{labelSource: source}, Remove: true,
	})
	if err != nil {
		return err
	}
	defer build.Body.Close()
	for messages := json.NewDecoder(build.Body); ; {
		var message struct{ Error string }
		if err := messages.Decode(&message); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if message.Error != "" {
			return errors.New(message.Error)
		}
	}
}
