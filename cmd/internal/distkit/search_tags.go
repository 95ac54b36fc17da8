package distkit

import (
	"bufio"
	"context"
	"fmt"
	"go/build"
	"go/build/constraint"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/sys/goflags"
)

// otherTags returns the sets of build tags under which the main modules have test files that the tags in GOFLAGS leave out.
// It reads the files itself, because the go command's patterns do not match a package whose files are all left out.
func otherTags(ctx context.Context) (sets [][]string, err error) {
	flags, err := goFlags(ctx)
	if err != nil {
		return nil, err
	}
	modules, err := exec.CommandContext(ctx, "go", "list", "-m", "-f={{.Dir}}").Output()
	if err != nil {
		return nil, fmt.Errorf("find the module with go list -m: %w", err)
	}
	current := build.Default
	current.BuildTags = strings.FieldsFunc(goflags.Value(goflags.Split(flags), "tags"), func(r rune) bool { return r == ',' || r == ' ' })
	for module := range strings.Lines(string(modules)) {
		module = strings.TrimRight(module, "\r\n")
		fs.WalkDir(os.DirFS(module), ".", func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil, path == ".": // the go command reports a directory that matters and cannot be read
			case d.IsDir() && (strings.ContainsAny(d.Name()[:1], "._") || d.Name() == "testdata" || d.Name() == "vendor"):
				return fs.SkipDir
			case strings.HasSuffix(path, "_test.go"):
				if tags := tagsFor(current, filepath.Join(module, path)); tags != nil {
					sets = append(sets, tags)
				}
			}
			return nil
		})
	}
	slices.SortFunc(sets, slices.Compare)
	return slices.CompactFunc(sets, slices.Equal), nil
}

// maxTags limits the tags of one constraint whose combinations are tried.
const maxTags = 8

// tagsFor returns the sorted tags under which a file is built. The result is nil if the current tags build it, or none do.
func tagsFor(current build.Context, file string) []string {
	named := constraintTags(file)
	if named == nil {
		return nil
	}
	for flips := range 1 << min(len(named), maxTags) {
		other := current
		other.BuildTags = append([]string{}, current.BuildTags...)
		for i, tag := range named {
			switch at := slices.Index(other.BuildTags, tag); {
			case flips>>i&1 == 0:
			case at < 0:
				other.BuildTags = append(other.BuildTags, tag)
			default:
				other.BuildTags = slices.Delete(other.BuildTags, at, at+1)
			}
		}
		if ok, _ := other.MatchFile(filepath.Split(file)); ok && flips == 0 {
			return nil
		} else if ok {
			slices.Sort(other.BuildTags)
			return other.BuildTags
		}
	}
	return nil
}

// constraintTags returns the tags in the //go:build line of a file that a user can set.
func constraintTags(file string) (tags []string) {
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan() && !strings.HasPrefix(lines.Text(), "package "); {
		if expr, err := constraint.Parse(strings.TrimLeft(lines.Text(), "\ufeff \t")); err == nil {
			expr.Eval(func(tag string) bool { // Eval visits every tag
				if isCustom(tag) && !slices.Contains(tags, tag) {
					tags = append(tags, tag)
				}
				return false
			})
		}
	}
	return tags
}

// isCustom reports whether a tag is meant for -tags. The others select a platform or a toolchain, or are never set.
func isCustom(tag string) bool {
	// Package build does not list the platforms, but it leaves out a file that is named after one.
	nowhere := build.Context{OpenFile: func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("package p")), nil }}
	portable, _ := nowhere.MatchFile("", "p_"+strings.ReplaceAll(tag, "_", "-")+".go")
	return portable && !strings.HasPrefix(tag, "go1.") && !slices.Contains([]string{"ignore", "unix", "gc", "gccgo"}, tag)
}
