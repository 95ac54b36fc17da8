//go:build unix

// Toolexec runs between the go command and its tools, and adds sites to the packages that it compiles:
//
//	go build -toolexec='toolexec IMPORTCFG N [WORD ...]' -gcflags=PACKAGE=-dist-instrument=KEY
//
// The flag selects a package, and puts KEY into its key in the build cache. So only such packages and
// their importers are compiled again, and no source file is written to, not even an overlay, which the
// go command refuses for the module cache. IMPORTCFG lists the archives of package hook, in its last
// line, and of that package's dependencies. IMPORTCFG.types has the same form, and lists the files to
// read types from instead of the archives. Since Go 1.28, only the compiler can read those of an archive.
//
// The N words are the user's own -toolexec. That tool has to see the original files, and the code that it
// adds needs sites, too. So it runs first, and is given this program as its compiler.
//
// dist embeds this program, and builds it with the toolchain of the build, whose syntax and export
// data it has to read. It may import only the standard library.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"go/version"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// These variables tell the stand-in compiler the path of the real compiler, and IMPORTCFG.
const (
	compilerVariable  = "DISTKIT_COMPILER"
	importcfgVariable = "DISTKIT_IMPORTCFG"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("dist: instrument: ")
	prepare := asToolexec
	if filepath.Base(os.Args[0]) == "compile" {
		prepare = asCompiler
	}
	command, err := prepare(os.Args[1:])
	if err != nil {
		log.Fatal(err)
	}
	if !filepath.IsAbs(command[0]) { // cgo's C compiler, or the user's tool
		command = append([]string{"/usr/bin/env"}, command...)
	}
	log.Fatalf("run %s: %v", command[0], syscall.Exec(command[0], command, os.Environ()))
}

// asToolexec returns the command to run for the go command.
func asToolexec(args []string) ([]string, error) {
	usage := errors.New("usage: toolexec IMPORTCFG N [WORD ...] TOOL [ARGUMENT ...]")
	if len(args) < 3 {
		return nil, usage
	}
	n, err := strconv.Atoi(args[1])
	if err != nil || n < 0 || n > len(args)-3 {
		return nil, usage
	}
	importcfg, wrapper, command := args[0], args[2:2+n], args[2+n:]
	marker := slices.IndexFunc(command, func(arg string) bool { return strings.HasPrefix(arg, "-dist-instrument=") })
	switch {
	case marker >= 0:
		command = slices.Delete(command, marker, marker+1)
		standIn := filepath.Join(filepath.Dir(*value(command, "-importcfg")), "compile")
		err = errors.Join(os.Symlink(os.Args[0], standIn), os.Setenv(compilerVariable, command[0]), os.Setenv(importcfgVariable, importcfg))
		command[0] = standIn
	case filepath.Base(command[0]) == "link" && slices.Contains(command, "-importcfg"):
		_, _, err = addHook(command, importcfg)
	}
	return append(slices.Clone(wrapper), command...), err
}

// asCompiler returns the command that compiles a selected package.
func asCompiler(args []string) ([]string, error) {
	command := append([]string{os.Getenv(compilerVariable)}, args...)
	if !slices.Contains(command, "-importcfg") { // the user's tool asks for the version
		return command, nil
	}
	return command, compile(command, os.Getenv(importcfgVariable))
}

// value returns the argument that follows a flag, for the caller to read or replace.
func value(command []string, flag string) *string {
	if i := slices.Index(command, flag); i >= 0 && i+1 < len(command) {
		return &command[i+1]
	}
	return new(string)
}

// addHook gives a command an importcfg that also has the packages in the file extra. It returns the
// archives by import path, and the import path of the hook.
func addHook(command []string, extra string) (archives map[string]string, hook string, err error) {
	name := value(command, "-importcfg")
	config, err := os.ReadFile(*name)
	if err != nil {
		return nil, "", err
	}
	more, err := os.ReadFile(extra)
	if err != nil {
		return nil, "", err
	}
	archives = make(map[string]string)
	aliases := make(map[string]string)
	var merged strings.Builder
	for line := range strings.Lines(string(config) + "\n" + string(more)) {
		verb, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		path, target, _ := strings.Cut(rest, "=")
		switch verb {
		case "importmap":
			aliases[path] = target
		case "packagefile":
			if hook = path; archives[path] != "" {
				continue
			}
			archives[path] = target
		}
		merged.WriteString(line)
	}
	for path, target := range aliases {
		archives[path] = archives[target]
	}
	*name += ".dist"
	return archives, hook, os.WriteFile(*name, []byte(merged.String()), 0o600)
}

// useTypes replaces archives with the files that an importcfg lists for their types. compiled names the importing package as go list
// does. If that is "p [q.test]", it gets the packages that are compiled for the same test binary, where there are such.
func useTypes(archives map[string]string, importcfg, compiled string) {
	types := make(map[string]string)
	for line := range strings.Lines(importcfg) {
		pkg, file, _ := strings.Cut(strings.TrimPrefix(strings.TrimSuffix(line, "\n"), "packagefile "), "=")
		types[pkg] = file
	}
	_, binary, _ := strings.Cut(compiled, " ")
	for path, archive := range archives {
		archives[path] = cmp.Or(types[path+" "+binary], types[path], archive)
	}
}

// sourceFiles returns the source files of a compiler command, which follow its flags. An overlay may give a source file any name.
func sourceFiles(command []string) []string {
	first := len(command)
	for first > 1 && !strings.HasPrefix(command[first-1], "-") {
		first--
	}
	if slices.Contains([]string{"-importcfg", "-embedcfg", "-asmhdr"}, command[first-1]) {
		first++
	}
	return command[first:]
}

// compile changes a compiler command to read instrumented copies of its files. The copies are in the go command's work directory.
func compile(command []string, extra string) error {
	archives, hook, err := addHook(command, extra)
	if err != nil {
		return err
	}
	types, err := os.ReadFile(extra + ".types")
	if err != nil {
		return err
	}
	useTypes(archives, string(types), os.Getenv("TOOLEXEC_IMPORTPATH"))
	files := sourceFiles(command)
	rewritten, err := instrument(*value(command, "-p"), files, archives, hook)
	if err != nil {
		return err
	}
	for i, text := range rewritten {
		if text == nil {
			continue
		}
		files[i] = filepath.Join(filepath.Dir(*value(command, "-importcfg")), fmt.Sprintf("dist%d_%s", i, filepath.Base(files[i])))
		if err := os.WriteFile(files[i], text, 0o600); err != nil {
			return err
		}
	}
	// hook.After is generic. Up to Go 1.21, a later version of the language changes no program's meaning.
	for i, arg := range command {
		if lang, ok := strings.CutPrefix(arg, "-lang="); ok && version.Compare(lang, "go1.18") < 0 {
			command[i] = "-lang=go1.18"
		}
	}
	return nil
}
