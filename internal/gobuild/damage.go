package gobuild

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// This file finds damage in the caches of dist and Go. A build that fails because of such damage looks like code that cannot be
// simulated, and its messages have no common form. So files are compared with their checksums instead: those of dist before each
// use, and those of Go when a build has failed. Both caches name a file by the SHA-256 of its contents.

// isIntact reports whether a kept executable can be started, and still has the contents that its key stands for.
func isIntact(executable, key string) bool {
	info, err := os.Stat(executable)
	if err != nil || info.Mode()&0o100 == 0 && runtime.GOOS != "windows" {
		return false
	}
	sum, err := fileSum(executable)
	return err == nil && key != "" && strings.HasPrefix(sum, key)
}

// fileSum returns the SHA-256 of a file, in hexadecimal.
func fileSum(name string) (string, error) {
	h := sha256.New()
	err := addFileTo(h, name)
	return hex.EncodeToString(h.Sum(nil)), err
}

func addFileTo(h hash.Hash, name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(h, f)
	return err
}

// importcfgFormat has go list -export print an importcfg.
const importcfgFormat = "-f={{if .Export}}packagefile {{.ImportPath}}={{.Export}}{{end}}"

// listArchives returns a go command that compiles packages, and prints an importcfg for them and their dependencies.
func (b *Builder) listArchives(ctx context.Context, args ...string) *exec.Cmd {
	cmd := b.Command(ctx, append([]string{"list", "-export", "-deps", importcfgFormat}, args...)...)
	// Since Go 1.28 it would name files that have only types. The experiment that turns this off would have to be set for the
	// user's whole build, because the linker refuses archives with other experiments.
	cmd.Env = append(cmd.Env, "TESTGO_EXPORT_ARCHIVE=1")
	return cmd
}

// archivesIn returns the files that an importcfg names.
func archivesIn(importcfg []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range strings.Lines(string(importcfg)) {
			if _, archive, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "="); !yield(archive) {
				return
			}
		}
	}
}

// CheckGoCache returns an error if a damaged archive may be why a build has failed. args are the flags and the packages of that
// build. The go command itself checks only the sizes of its archives.
func (b *Builder) CheckGoCache(ctx context.Context, args ...string) error {
	// With -e it lists all that compiles. If it fails nevertheless, the error of the build says why.
	importcfg, _ := b.listArchives(ctx, append([]string{"-e"}, args...)...).Output()
	return b.checkArchives(importcfg)
}

// checkArchives returns an error for the first archive of an importcfg that differs from the checksum in its name. The cache is
// Go's, so dist leaves the repair to the user.
func (b *Builder) checkArchives(importcfg []byte) error {
	for archive := range archivesIn(importcfg) {
		want, ok := strings.CutSuffix(filepath.Base(archive), "-d")
		if !ok || len(want) != 2*sha256.Size { // GOCACHEPROG may use other names
			continue
		}
		sum, err := fileSum(archive)
		if err == nil && sum != want {
			err = fmt.Errorf("%s is damaged", archive)
		}
		if err != nil {
			return b.Fail("read Go's build cache", &infra.Error{Err: err, Remedy: "remove that file, or run go clean -cache"})
		}
	}
	return nil
}

// saveImportcfg writes an importcfg for readImportcfg. That is only a cache, so a failure does not matter.
func saveImportcfg(name string, importcfg []byte) {
	if sum, err := importcfgSum(importcfg); err == nil {
		nodefiles.Write(name, append([]byte(sum+"\n"), importcfg...), 0o600, -1, -1)
	}
}

// readImportcfg returns a saved importcfg. It returns nil if that is damaged, or if one of its archives is damaged or has been
// trimmed from Go's cache.
func readImportcfg(name string) []byte {
	text, _ := os.ReadFile(name)
	want, importcfg, _ := bytes.Cut(text, []byte("\n"))
	if sum, err := importcfgSum(importcfg); err != nil || sum != string(want) || len(importcfg) == 0 {
		return nil
	}
	return importcfg
}

// importcfgSum returns a checksum of an importcfg and its archives. Each build reads these 60 MB, so it is a CRC.
func importcfgSum(importcfg []byte) (string, error) {
	h := crc32.NewIEEE()
	h.Write(importcfg)
	for archive := range archivesIn(importcfg) {
		if err := addFileTo(h, archive); err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}
