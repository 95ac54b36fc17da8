package shard

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

func isModule(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil
}

// Fingerprint returns a hash of a module's Go files, requirements and configuration. Unlike the hash of a binary, it is the same
// in every checkout, and saved plans do not change it. It is "" if the files cannot be read.
func Fingerprint(module string) string {
	if module == "" {
		return ""
	}
	sum, files := sha256.New(), os.DirFS(module)
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		base := path.Base(name)
		isSource := path.Ext(base) == ".go" || base == "go.mod" || base == "distributed.toml"
		switch {
		case name == ".":
			return err
		case d.IsDir():
			ignored := strings.ContainsAny(base[:1], "._") || base == "vendor" || base == "node_modules"
			if err != nil || ignored || isModule(filepath.Join(module, name)) {
				return fs.SkipDir
			}
		case d.Type().IsRegular() && isSource:
			text, err := fs.ReadFile(files, name)
			fmt.Fprintf(sum, "%q %x\n", name, sha256.Sum256(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))))
			return err
		}
		return nil
	})
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}
