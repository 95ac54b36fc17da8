package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"
	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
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
	// Go's test cache tracks only paths under the module's root, as that root is spelled.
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

// A use is an image or a stage that a stage needs.
type use struct {
	name     string            // of an image, or the index of a stage
	platform *ocispec.Platform // nil for the daemon's own
}

// A stage is what one FROM of a Dockerfile begins.
type stage struct {
	name      string // in lower case; "" if it has none
	uses      []use
	downloads bool
}

// references returns the images that the last stage of a Dockerfile depends on, and whether the build also downloads something.
// It leaves reporting errors to the build. target is nil for the platform of this machine.
func references(recipe []byte, args map[string]string, target *ocispec.Platform) (images []use, downloads bool) {
	stages := parseStages(recipe, args, target)
	needed := map[string]bool{strconv.Itoa(len(stages) - 1): true}
	for i, s := range slices.Backward(stages) {
		if !needed[strconv.Itoa(i)] {
			continue
		}
		downloads = downloads || s.downloads
		for _, u := range s.uses {
			if needed[u.name] = true; u.name != "scratch" && strings.Trim(u.name, "0123456789") != "" {
				images = append(images, u)
			}
		}
	}
	if frontend, _, _, ok := parser.DetectSyntax(recipe); ok && !strings.Contains(frontend, "@") {
		downloads = true // its tag may move
	}
	// A name is listed once, with the platform of the last stage that uses it: Docker's classic store has one image for each name.
	slices.SortStableFunc(images, func(a, b use) int { return strings.Compare(a.name, b.name) })
	return slices.CompactFunc(images, func(a, b use) bool { return a.name == b.name }), downloads
}

func parseStages(recipe []byte, args map[string]string, target *ocispec.Platform) (stages []stage) {
	parsed, err := parser.Parse(bytes.NewReader(recipe))
	if err != nil {
		return nil
	}
	var globals []string // NAME=VALUE, of which the last counts
	for _, prefix := range []string{"BUILD", "TARGET"} {
		globals = append(globals, prefix+"OS=linux", prefix+"ARCH="+runtime.GOARCH, prefix+"PLATFORM=linux/"+runtime.GOARCH)
	}
	if target != nil {
		globals = append(globals, "TARGETARCH="+target.Architecture, "TARGETVARIANT="+target.Variant, "TARGETPLATFORM="+formatPlatform(target))
	}
	expand := func(word string) string {
		word, _, _ = shell.NewLex(parsed.EscapeToken).ProcessWord(word, shell.EnvsFromSlice(globals))
		return word
	}
	resolve := func(word string) string {
		name := expand(word)
		if i := slices.IndexFunc(stages, func(s stage) bool { return s.name == strings.ToLower(name) }); i >= 0 && name != "" {
			return strconv.Itoa(i)
		}
		return name
	}
	platformOfBase := func(flags []string) *ocispec.Platform {
		for _, flag := range flags {
			switch value, ok := strings.CutPrefix(flag, "--platform="); {
			case !ok, value == "$TARGETPLATFORM", value == "${TARGETPLATFORM}":
			case value == "$BUILDPLATFORM", value == "${BUILDPLATFORM}": // the daemon may be on another kind of machine
				return nil
			default:
				return cmp.Or(parsePlatform(expand(value)), target)
			}
		}
		return target
	}
	for _, instruction := range parsed.AST.Children {
		var words []string
		for word := instruction.Next; word != nil; word = word.Next {
			words = append(words, word.Value)
		}
		switch keyword := strings.ToUpper(instruction.Value); {
		case keyword == "FROM" && len(words) > 0:
			name := strings.Join(words[min(2, len(words)):], "") // after AS
			stages = append(stages, stage{name: strings.ToLower(name), uses: []use{{resolve(words[0]), platformOfBase(instruction.Flags)}}})
		case keyword == "ARG" && stages == nil:
			for _, word := range words {
				name, value, hasDefault := strings.Cut(word, "=")
				if given, ok := args[name]; ok {
					globals = append(globals, name+"="+given)
				} else if hasDefault {
					globals = append(globals, name+"="+expand(value))
				}
			}
		case stages != nil:
			s := &stages[len(stages)-1]
			pinned := false
			for _, flag := range instruction.Flags { // COPY --from=NAME, RUN --mount=type=bind,from=NAME
				pinned = pinned || strings.HasPrefix(flag, "--checksum=")
				for field := range strings.SplitSeq(strings.TrimPrefix(strings.TrimPrefix(flag, "--"), "mount="), ",") {
					if name, ok := strings.CutPrefix(field, "from="); ok {
						s.uses = append(s.uses, use{resolve(name), target})
					}
				}
			}
			// A source that begins with a variable may be a URL.
			s.downloads = s.downloads || keyword == "ADD" && !pinned && slices.ContainsFunc(words[:max(len(words)-1, 0)], func(from string) bool {
				return strings.Contains(from, "://") || strings.HasPrefix(from, "git@") || strings.HasPrefix(from, "$")
			})
		}
	}
	return stages
}
