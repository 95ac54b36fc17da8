package main

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"debug/elf"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"

	"github.com/distkit/dist/engines/docker/internal/imagelock"
)

const (
	// relayPath is where this executable is in the image of sandboxes. Started by that name, it is a relay.
	relayPath       = "/dist-relay"
	relayRepository = "localhost/dist-relay"
	executable      = "/proc/self/exe"
)

// relayImage returns the image of sandboxes. It is built from this executable, once for each build of the executable, so that
// no registry is needed and both ends of a relay have the same version.
func (r *run) relayImage(ctx context.Context) (string, error) {
	return r.relay.get("", func() (string, error) {
		self, err := elf.Open(executable)
		if err != nil {
			return "", err
		}
		defer self.Close()
		hash := sha256.New()
		for _, section := range []string{".note.go.buildid", ".text"} { // the first may have been left out
			if s := self.Section(section); s != nil && s.Size > 16 {
				io.Copy(hash, s.Open())
				break
			}
		}
		name := fmt.Sprintf("%s:%.6x", relayRepository, hash.Sum(nil))
		unlock, err := imagelock.Lock(ctx, name, nil)
		if err != nil {
			return "", err
		}
		defer unlock()
		if _, err := r.client.ImageInspect(ctx, name); !errdefs.IsNotFound(err) {
			return name, err
		}
		var entries []entry
		for to, from := range relayFiles(self) {
			entries = append(entries, entry{Header: &tar.Header{Name: to[1:], Mode: 0o755}, from: from})
		}
		content := streamTar(entries)
		defer content.Close()
		imported, err := r.client.ImageImport(ctx, client.ImageImportSource{Source: content, SourceName: "-"}, name, client.ImageImportOptions{})
		if err != nil {
			return "", err
		}
		defer imported.Close()
		return name, readMessages(imported, func(message) {})
	})
}

// relayFiles returns the files of the image, by their names there. dist links engines statically, but
// one that was built by hand may need its loader and the libraries that are mapped into this process.
func relayFiles(self *elf.File) map[string]string {
	files := map[string]string{relayPath: executable}
	interp := self.Section(".interp")
	if interp == nil {
		return files
	}
	loader, _ := interp.Data()
	path := strings.TrimRight(string(loader), "\x00")
	files[path] = path
	maps, _ := os.ReadFile("/proc/self/maps")
	for line := range strings.Lines(string(maps)) {
		if f := strings.Fields(line); len(f) == 6 && strings.Contains(f[5], ".so") {
			files[f[5]] = f[5]
		}
	}
	return files
}
