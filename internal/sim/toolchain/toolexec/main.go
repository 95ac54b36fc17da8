//go:build linux

// Toolexec runs between the go command and its tools, and builds a test binary that simulates processes:
//
//	toolexec check [-race]
//	toolexec packages
//	go build -toolexec='toolexec LINKER N [WORD ...]' -gcflags=PACKAGE=-dist-simulate=KEY
//
// The first form prints each edit that does not apply to the Go that has built this program, and fails if there is one.
//
// The second prints each package that has edits, and its KEY. In the third, the flag selects such a package, and puts KEY
// into its key in the build cache. It is compiled from edited copies in the go command's work directory, so nothing in GOROOT
// is written. With the KEY "main", the package is a program that an overlay has made importable, and gets its name back.
// The flag -dist-embed=KEY selects a package whose functions the test may call in an embedded node.
//
// LINKER is a linker that was built in this way, or "-" for the stock one. The N words are the user's own -toolexec.
// For tests that do not import the simulator, the variable DISTKIT_SIMULATOR names an importcfg with its archives.
//
// dist embeds this program, so it may import only the standard library.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/build"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

const (
	marker      = "-dist-simulate="
	embedMarker = "-dist-embed="
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("dist: simulate: ")
	if slices.Equal(os.Args[1:], []string{"packages"}) {
		for _, pkg := range editedPackages() {
			fmt.Println(pkg, keyOf(pkg))
		}
		return
	}
	if isRace := slices.Equal(os.Args[1:], []string{"check", "-race"}); isRace || slices.Equal(os.Args[1:], []string{"check"}) {
		if err := check(build.Default.GOROOT, target{goarch: build.Default.GOARCH, isRace: isRace}); err != nil {
			log.Fatal(err)
		}
		return
	}
	command, err := prepare(slices.Clone(os.Args[1:]))
	if err != nil {
		log.Fatal(err)
	}
	if pkg := editedStandard(os.Args[1:]); pkg != "" {
		if err := runCompiler(command, pkg); err != nil {
			log.Fatal(err)
		}
		return
	}
	path, err := exec.LookPath(command[0])
	if err == nil {
		err = syscall.Exec(path, command, os.Environ())
	}
	log.Fatalf("run %s: %v", command[0], err)
}

// editedStandard returns the package that a command compiles, if that comes with Go and has edits. Otherwise it returns "".
func editedStandard(args []string) string {
	isEdited := func(arg string) bool { return strings.HasPrefix(arg, marker) && arg != marker+"main" }
	if pkg := args[slices.Index(args, "-p")+1]; slices.ContainsFunc(args, isEdited) && isStandard(pkg) {
		return pkg
	}
	return ""
}

// runCompiler compiles an edited package of Go. The edits may apply to a release and not compile there, which the error then says.
func runCompiler(command []string, pkg string) error {
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err == nil {
		os.Stdout.Write(out)
		return nil
	}
	// An error without a position, or in an import, is about the flags, the archives or the machine.
	line := regexp.MustCompile(`(?m)^.*\.go:\d+(:\d+)?: .*$`).Find(out)
	if line == nil || bytes.Contains(line, []byte("could not import")) {
		return fmt.Errorf("%s: %w\n%s", command[0], err, out)
	}
	return fmt.Errorf("%w\n%s", misfit(pkg, "does not compile with the edits ("+string(line)+")"), out)
}

// prepare returns the command to run for the go command.
func prepare(args []string) ([]string, error) {
	usage := errors.New("usage: toolexec LINKER N [WORD ...] TOOL [ARGUMENT ...]")
	if len(args) < 3 {
		return nil, usage
	}
	n, err := strconv.Atoi(args[1])
	if err != nil || n < 0 || n > len(args)-3 {
		return nil, usage
	}
	linker := args[0]
	wrapper := args[2 : 2+n]
	command := args[2+n:]
	if i := slices.IndexFunc(command, func(arg string) bool { return strings.HasPrefix(arg, marker) }); i >= 0 {
		isProgram := command[i] == marker+"main"
		change := editPackage
		if isProgram {
			change = restoreMain
		}
		command, err = compile(slices.Delete(command, i, i+1), change)
	} else if i := slices.IndexFunc(command, func(arg string) bool { return strings.HasPrefix(arg, embedMarker) }); i >= 0 {
		command, err = compile(slices.Delete(command, i, i+1), editForEmbedding)
	} else if filepath.Base(command[0]) == "link" && linker != "-" && slices.Contains(command, "-importcfg") {
		command[0] = linker
		err = addSimulator(command[slices.Index(command, "-importcfg")+1])
	} else if filepath.Base(command[0]) == "cover" && slices.Contains(command, "-pkgcfg") {
		err = coverOriginals(command)
	} else if filepath.Base(command[0]) == "asm" {
		err = assemble(command)
	}
	return slices.Concat(wrapper, command), err
}

// addSimulator lets the linker find the simulator, if the tests do not import it.
func addSimulator(importcfg string) error {
	archives := os.Getenv("DISTKIT_SIMULATOR")
	if archives == "" {
		return nil
	}
	added, addedErr := os.ReadFile(archives)
	own, err := os.ReadFile(importcfg)
	if err := errors.Join(addedErr, err); err != nil {
		return err
	}
	return os.WriteFile(importcfg, append(added, own...), 0o600) // the last line for a package counts
}

// coverOriginals changes the command of the cover tool for the copy of a program's main package. That tool ignores overlays, and
// the profile has to name the original, which is the copy's parent.
func coverOriginals(command []string) error {
	name := filepath.Base(filepath.Dir(command[len(command)-1]))
	if !strings.HasPrefix(name, "distsim_") {
		return nil
	}
	for i := range command {
		command[i] = strings.Replace(command[i], "/"+name+"/", "/", 1)
	}
	config, err := readFile(command[slices.Index(command, "-pkgcfg")+1])
	if err != nil {
		return err
	}
	return os.WriteFile(config.path, []byte(strings.Replace(config.text, "/"+name+`"`, `"`, 1)), 0o600)
}

// compile returns a compiler command that reads edited copies of its files.
func compile(command []string, change func(pkg string, t target, files []*file) ([]*file, error)) ([]string, error) {
	value := func(flag string) string { return command[slices.Index(command, flag)+1] }
	var files []*file
	for len(command) > 0 && strings.HasSuffix(command[len(command)-1], ".go") {
		f, err := readFile(command[len(command)-1])
		if err != nil {
			return nil, err
		}
		files, command = append(files, f), command[:len(command)-1]
	}
	slices.Reverse(files)
	t := target{goarch: os.Getenv("GOARCH"), isRace: slices.Contains(command, "-race")} // the go command always sets the variable
	files, err := change(value("-p"), t, files)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		if f.changed {
			text := fmt.Sprintf("//line %s:1:1\n%s", f.path, f.text)
			f.path = filepath.Join(filepath.Dir(value("-importcfg")), "sim_"+filepath.Base(f.path))
			if err := os.WriteFile(f.path, []byte(text), 0o600); err != nil {
				return nil, err
			}
		}
		command = append(command, f.path)
	}
	return command, nil
}
