package main

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"
	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
)

// A source is a Dockerfile with its build context.
type source struct {
	dir        string
	dockerfile string // without symbolic links, which BuildKit does not follow out of a directory
	recipe     []byte // its contents
	entries    []entry
	inputs     []string // the paths whose change can change the image
}

func readSource(dir, dockerfile string) (src source, err error) {
	src.dir = dir
	if src.recipe, err = os.ReadFile(dockerfile); err != nil {
		return src, err
	}
	if src.dockerfile, err = filepath.EvalSymlinks(dockerfile); err != nil {
		return src, err
	}
	src.entries, src.inputs, err = readContext(dir, src.dockerfile)
	// Go's test cache heeds only the paths under the module's root, as that is spelled.
	src.inputs = append(src.inputs, dockerfile, dockerfile+".dockerignore")
	return src, err
}

// readContext lists what .dockerignore leaves of a build context. inputs are the paths whose change
// can change the result.
func readContext(dir, dockerfile string) (entries []entry, inputs []string, err error) {
	inputs = []string{dockerfile, dockerfile + ".dockerignore", filepath.Join(dir, ".dockerignore")}
	var patterns []string
	for _, name := range inputs[1:] {
		if f, err := os.Open(name); err == nil {
			patterns, err = ignorefile.ReadAll(f)
			f.Close()
			if err != nil {
				return nil, nil, fmt.Errorf("read %s: %w", name, err)
			}
			break
		}
	}
	ignored, err := patternmatcher.New(patterns)
	if err != nil {
		return nil, nil, fmt.Errorf("read .dockerignore: %w", err)
	}
	// The separator makes Walk follow a link to the directory.
	err = filepath.Walk(dir+string(filepath.Separator), func(from string, info fs.FileInfo, walkErr error) error {
		name, _ := filepath.Rel(dir, from)
		if name == "." {
			inputs = append(inputs, dir)
			return walkErr
		}
		skip, err := ignored.MatchesOrParentMatches(name)
		switch {
		case err != nil:
			return fmt.Errorf("read .dockerignore: %w", err)
		case skip && walkErr != nil:
			return nil
		case walkErr != nil:
			return walkErr
		case skip && info.IsDir() && !ignored.Exclusions():
			return filepath.SkipDir
		case skip || name == ".dockerignore" || info.Mode()&(fs.ModeSocket|fs.ModeNamedPipe|fs.ModeDevice) != 0:
			return nil
		}
		e := entry{Header: &tar.Header{Name: filepath.ToSlash(name), Mode: int64(info.Mode().Perm()), Size: info.Size(), ModTime: info.ModTime()}}
		switch info.Mode().Type() {
		case fs.ModeDir:
			e.Typeflag = tar.TypeDir
		case fs.ModeSymlink:
			e.Typeflag = tar.TypeSymlink
			e.Linkname, err = os.Readlink(from)
		default:
			e.from = from
		}
		entries, inputs = append(entries, e), append(inputs, from)
		return err
	})
	return entries, inputs, err
}

// baseImages returns the images that a Dockerfile refers to. It leaves reporting errors to the build.
func baseImages(recipe []byte, args map[string]string) (names []string) {
	parsed, err := parser.Parse(bytes.NewReader(recipe))
	if err != nil {
		return nil
	}
	var globals []string // NAME=VALUE, of which the last counts
	for _, prefix := range []string{"BUILD", "TARGET"} {
		globals = append(globals, prefix+"OS=linux", prefix+"ARCH="+runtime.GOARCH, prefix+"PLATFORM=linux/"+runtime.GOARCH)
	}
	expand := func(word string) string {
		word, _, _ = shell.NewLex(parsed.EscapeToken).ProcessWord(word, shell.EnvsFromSlice(globals))
		return word
	}
	var stages []string
	for _, instruction := range parsed.AST.Children {
		var words []string
		for word := instruction.Next; word != nil; word = word.Next {
			words = append(words, word.Value)
		}
		switch keyword := strings.ToUpper(instruction.Value); {
		case keyword == "ARG" && stages == nil:
			for _, word := range words {
				name, value, hasDefault := strings.Cut(word, "=")
				if given, ok := args[name]; ok {
					globals = append(globals, name+"="+given)
				} else if hasDefault {
					globals = append(globals, name+"="+expand(value))
				}
			}
		case keyword == "FROM" && len(words) > 0:
			if base := expand(words[0]); !slices.Contains(stages, strings.ToLower(base)) {
				names = append(names, base)
			}
			stages = append(stages, strings.ToLower(strings.Join(words[min(2, len(words)):], ""))) // after AS
		default: // COPY --from=NAME, RUN --mount=type=bind,from=NAME
			for _, flag := range instruction.Flags {
				for field := range strings.SplitSeq(strings.TrimPrefix(flag[min(2, len(flag)):], "mount="), ",") {
					if name, ok := strings.CutPrefix(field, "from="); ok && !slices.Contains(stages, strings.ToLower(name)) {
						names = append(names, expand(name))
					}
				}
			}
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return name == "scratch" || strings.Trim(name, "0123456789") == "" // or the index of a stage
	})
}
