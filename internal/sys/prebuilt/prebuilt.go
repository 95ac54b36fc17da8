// Package prebuilt replaces the go command and the sources on a machine that has neither. It fills a directory on
// the machine that builds a test binary, and that directory is shipped with the binary.
package prebuilt

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/distkit/dist/internal/sys/nodefiles"
)

// Each of these variables names the directory.
const (
	EnvFill = "_DIST_PREBUILD" // every executable that the process builds is added to it
	EnvUse  = "_DIST_PREBUILT" // the process builds nothing, and reads sources there
)

// The files of the directory.
const (
	ProgramsName = "programs" // a directory of executables
	SourcesName  = "sources"  // see AppendSource
	CodeName     = "code"     // the fingerprint of the module
)

var fill, use = os.Getenv(EnvFill), os.Getenv(EnvUse)

// Filling reports whether EnvFill is set.
func Filling() bool { return fill != "" }

// InUse reports whether EnvUse is set.
func InUse() bool { return use != "" }

// programPath returns the path of a program's executable. It ends in name, which becomes the name of the process.
func programPath(dir, name, pkg string) string {
	return filepath.Join(dir, ProgramsName, fmt.Sprintf("%.8x", sha256.Sum256([]byte(pkg))), name)
}

// AddProgram copies the executable of a program's package, if the directory is being filled.
func AddProgram(name, pkg, executable string) error {
	if !Filling() {
		return nil
	}
	data, err := os.ReadFile(executable)
	if err != nil {
		return err
	}
	return nodefiles.Write(programPath(fill, name, pkg), data, 0o755, -1, -1)
}

// Program returns the executable that AddProgram has copied. It returns an error if there is none.
func Program(name, pkg string) (string, error) {
	path := programPath(use, name, pkg)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("%s was not built before the search began, and pods build nothing: check that distributed.toml names it, and that a search without -pods builds it", pkg)
	}
	return path, nil
}

// AppendSource adds a file, by its name in stack traces, to the contents of SourcesName. Go source has no NUL.
func AppendSource(sources []byte, file string, lines []string) []byte {
	return fmt.Appendf(sources, "\x00%s\x00%s", file, strings.Join(lines, "\n"))
}

// Source returns the lines that AppendSource was given for a file, or nil.
func Source(file string) []string {
	_, rest, ok := bytes.Cut(read(SourcesName), []byte("\x00"+file+"\x00"))
	if !ok {
		return nil
	}
	text, _, _ := bytes.Cut(rest, []byte{0})
	return strings.Split(string(text), "\n")
}

// Code returns the contents of CodeName, or "".
func Code() string { return string(read(CodeName)) }

func read(name string) []byte {
	if !InUse() {
		return nil
	}
	data, _ := os.ReadFile(filepath.Join(use, name)) // sources are optional
	return data
}
