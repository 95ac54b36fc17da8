package program

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/runtime/diagnostics"
)

// flagsInput in a section's inputs says that the tests get their build flags from this variable. Go's test cache cannot see a
// flag on the command line that leaves the test binary unchanged, such as an -overlay for a program's file.
const flagsInput = "$GOFLAGS"

// runInputs returns what a program and its commands are known to read: the sources of copy, the section's inputs, and the
// files that the section names. beside is the directory of distributed.toml. After an error, the list has what was found.
func runInputs(p *config.Program, beside string) (inputs.List, error) {
	list := inputs.List(slices.Collect(maps.Values(p.Copy)))
	entries, err := nodefiles.List(p.Copy)
	if err != nil {
		err = &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhaseConfig, Code: diagnostics.ConfigInvalid, Op: "list the sources of program." + p.Name + ".copy", Name: p.Name, Err: err,
		}}
	}
	for _, e := range entries {
		list = append(list, e.Source)
	}
	if p.Inputs != nil {
		list = append(list, listedInputs(*p.Inputs)...)
	}
	if p.Image == "" { // a container cannot read this machine's files
		list = append(list, namedInputs(p, beside)...)
	}
	slices.Sort(list)
	return slices.Compact(list), err
}

// listedInputs expands the key inputs.
func listedInputs(listed []string) (list inputs.List) {
	for _, input := range listed {
		switch {
		case input == flagsInput: // TestFlags reads it, and its effect is in the executable's Key
		case strings.HasPrefix(input, "$"):
			list = append(list, input)
		case gobuild.Existing(input, "") == "": // it may be misspelled
			list = append(list, inputs.Unknown)
		default:
			list = append(list, inputs.Tree(input)...)
		}
	}
	return list
}

// namedInputs returns the scripts of a section's commands, and the files that it names with {{.Beside}}. Only init gets whole
// directories, since a server may write into one.
func namedInputs(p *config.Program, beside string) (list inputs.List) {
	for _, command := range append([][]string{p.Ready.Exec, p.Reset.Exec}, p.Init...) {
		if len(command) > 0 && filepath.IsAbs(command[0]) {
			list = append(list, command[0])
		}
	}
	for _, pattern := range besidePatterns(slices.Concat(p.Init...), beside) {
		if dir, rest := splitPattern(pattern); rest != "" && !namesEverything(dir) {
			pattern = dir
		}
		list = append(list, patternInputs(beside, pattern, inputs.Tree)...)
	}
	texts := slices.Concat(p.Command, p.Args, p.Ready.Exec, p.Reset.Exec, slices.Collect(maps.Values(p.Env)), slices.Collect(maps.Values(p.Texts)))
	for _, pattern := range besidePatterns(texts, beside) {
		list = append(list, patternInputs(beside, pattern, unlessDir)...)
	}
	return list
}

func unlessDir(path string) inputs.List {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil
	}
	return inputs.List{path}
}

// besidePath matches a path below {{.Beside}}. Its groups are a shell's redirection of output to the path, and the path.
var besidePath = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(>\s*["']?)?\{\{-?\s*\$?\.Beside\s*-?\}\}["']?/([^\s"',:;&|<>()]+)`)
})

// nameAction matches the template actions whose values cannot contain a slash.
var nameAction = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\{\{-?\s*(\$\w*)?\.(Name|Index|Cluster|Size)\s*-?\}\}`)
})

// besidePatterns returns the relative paths that templates name with {{.Beside}}, with a * for each nameAction.
func besidePatterns(templates []string, beside string) (patterns []string) {
	for _, text := range templates {
		if !strings.Contains(text, ".Beside") { // a template may have megabytes
			continue
		}
		text = nameAction().ReplaceAllString(text, "*")
		if _, rel, _ := strings.Cut(text, "{{.Beside}}/"); strings.Contains(rel, " ") && matchingPaths(beside, rel) != nil {
			patterns = append(patterns, rel) // the space does not end the name
			continue
		}
		for _, m := range besidePath().FindAllStringSubmatch(text, -1) {
			if isOutput, rel := m[1] != "", m[2]; !isOutput && strings.Trim(rel, "./") != "" { // not the whole repository
				patterns = append(patterns, rel)
			}
		}
	}
	return patterns
}

// patternInputs returns the inputs that a result of besidePatterns stands for. expand returns those of one path.
func patternInputs(beside, pattern string, expand func(path string) inputs.List) inputs.List {
	dir, rest := splitPattern(pattern)
	if rest == "" || gobuild.Existing(beside, pattern) != "" {
		return expand(filepath.Join(beside, pattern))
	}
	matches := matchingPaths(beside, pattern)
	if matches == nil || namesEverything(pattern) { // a shell variable or another action matches nothing
		return inputs.List{inputs.Unknown}
	}
	list := inputs.List{filepath.Join(beside, dir)} // it changes when a file is added
	for _, path := range matches {
		list = append(list, expand(path)...)
	}
	return list
}

// namesEverything reports whether a pattern may cover the whole repository, which is too much to read.
func namesEverything(pattern string) bool { return strings.Trim(pattern, "./*") == "" }

// splitPattern splits a pattern before its first element that varies. rest is "" if none does.
func splitPattern(pattern string) (dir, rest string) {
	i := strings.IndexAny(pattern, "*?[{$")
	if i < 0 {
		return pattern, ""
	}
	i = strings.LastIndexByte(pattern[:i], '/') + 1
	return pattern[:i], pattern[i:]
}

// matchingPaths returns the paths that match a pattern relative to root, whose own name may contain wildcard characters.
func matchingPaths(root, pattern string) (paths []string) {
	if gobuild.Existing(root, pattern) != "" {
		return []string{filepath.Join(root, pattern)}
	}
	dir, rest := splitPattern(pattern)
	names, _ := fs.Glob(os.DirFS(filepath.Join(root, dir)), rest) // a malformed pattern matches nothing
	for _, name := range names {
		paths = append(paths, filepath.Join(root, dir, name))
	}
	return paths
}

// CacheInputs returns what the result of a test depends on, besides the Inputs of the program's executable. Only its section
// can say what a program reads.
func CacheInputs(p *config.Program) inputs.List {
	if p.Inputs == nil || p.Package != "" && !slices.Contains(*p.Inputs, flagsInput) {
		return inputs.List{inputs.Unknown}
	}
	return slices.DeleteFunc(inputs.List{"$PATH", p.Ready.Cert, p.Ready.Key}, func(input string) bool { return input == "" })
}

// InputDigest returns a hash of the current contents of a node's inputs, and whether these are all that it has. The error is
// an *engine.Error.
func (s *Spec) InputDigest() (digest string, complete bool, err error) {
	list, err := runInputs(s.Program, s.View.Beside)
	digest = s.Executable.Key + list.Digest((&gobuild.Options{Env: s.Env}).Getenv)
	return digest, s.Program.Inputs != nil && !slices.Contains(list, inputs.Unknown), err
}
