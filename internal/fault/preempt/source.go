package preempt

import (
	"embed"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/distkit/dist/internal/sys/goflags"
)

//go:embed hook/hook.go hook/attach_unix.go hook/offer_real.go hook/offer_simulated.go toolexec/main.go toolexec/sites.go
var source embed.FS

// Module returns the files of a module with the packages "./toolexec" and "./hook", by their names. A
// program need not require dist to be instrumented.
func Module() map[string][]byte {
	files := map[string][]byte{
		"go.mod":       []byte("module distkit/preempt\n\ngo 1.26\n"),
		"hook/init.go": []byte("package hook\n\nimport \"syscall\"\n\nfunc init() {\n\tif path, ok := syscall.Getenv(Env); ok {\n\t\tAttach(path)\n\t}\n}\n"),
	}
	names, _ := fs.Glob(source, "*/*")
	for _, name := range names {
		files[name], _ = source.ReadFile(name)
	}
	return files
}

// Matches reports whether a pattern of the go command matches a package, by its import path. A pattern that is a file system path
// is matched against the package's directory, and is relative to base.
func Matches(pattern, base, path, dir string) bool {
	if pattern == "all" {
		return true
	}
	if filepath.IsAbs(pattern) {
		path = dir
	} else if goflags.IsRelative(pattern) {
		pattern, path = filepath.Join(base, pattern), dir
	}
	expr := regexp.QuoteMeta(strings.TrimSuffix(pattern, "/"))
	if stem, ok := strings.CutSuffix(expr, `/\.\.\.`); ok {
		expr = stem + `(/\.\.\.)?`
	}
	matched, _ := regexp.MatchString("^"+strings.ReplaceAll(expr, `\.\.\.`, ".*")+"$", path)
	return matched
}
