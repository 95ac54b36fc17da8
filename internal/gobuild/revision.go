package gobuild

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/sys/goflags"
)

// revision finds the commit that the program's package names, in the repository that distributed.toml is in.
func (b *Builder) revision(ctx context.Context) (*version, error) {
	path, name := b.Program.Source()
	out, err := b.git(ctx, nil, "rev-parse", "--is-shallow-repository", "--show-prefix", "--git-dir", "--git-common-dir", "--quiet", "--verify", name+"^{commit}")
	facts := strings.Split(out, "\n")
	if len(facts) < 5 {
		return &version{}, b.absent(Stderr(err), err)
	}
	shallow, prefix, dirs, commit := facts[0] == "true", facts[1], facts[2:4], facts[4]
	for i, dir := range dirs {
		if !filepath.IsAbs(dir) {
			dirs[i] = filepath.Join(b.Options.Dir, dir)
		}
	}
	if err != nil {
		fetched := []string{filepath.Join(dirs[0], "FETCH_HEAD"), filepath.Join(dirs[1], "shallow")}
		return &version{inputs: append(refs(dirs, name), fetched...)}, b.absent(b.unknown(ctx, name, shallow, err), err)
	}
	v := &version{id: commit}
	if !strings.HasPrefix(commit, name) {
		v.inputs = refs(dirs, name)
	}
	v.fetch = func(ctx context.Context, dir string) (*Builder, []string, error) {
		return b.checkOut(ctx, dir, commit, filepath.Join(filepath.FromSlash(prefix), filepath.FromSlash(path)))
	}
	return v, nil
}

// unknown returns lines that say that the repository lacks a revision, and which tags it has.
func (b *Builder) unknown(ctx context.Context, name string, shallow bool, err error) []string {
	text := "the repository has no tag, branch or commit " + name
	if shallow {
		text = "the repository is a shallow clone, which lacks " + name
	}
	lines := append([]string{text}, Stderr(err)...)
	if tags, _ := b.git(ctx, nil, "for-each-ref", "--count=10", "--sort=-creatordate", "--format=%(refname:short)", "refs/tags"); tags != "" {
		lines = append(lines, "its newest tags: "+strings.Join(strings.Fields(tags), " "))
	}
	return lines
}

// refs returns the files of which at least one changes when a name comes to mean another commit. Most of them do not exist. dirs
// are the git directories of the working tree and of the repository, which are the same unless git worktree has created the
// working tree.
func refs(dirs []string, name string) (files []string) {
	name, _, _ = strings.Cut(name, "~") // HEAD~1
	name, _, _ = strings.Cut(name, "^")
	names := []string{"refs/tags/" + name, "refs/heads/" + name, "refs/remotes/" + name, "packed-refs", "reftable/tables.list"}
	if name == "HEAD" {
		names = []string{"logs/HEAD", "reftable/tables.list"}
	}
	for _, dir := range slices.Compact(slices.Clone(dirs)) {
		for _, name := range names {
			files = append(files, filepath.Join(dir, filepath.FromSlash(name)))
		}
	}
	return files
}

// checkOut writes all files of a commit, because the module of the package may need other modules of the repository. path is the
// package's path from the root of the repository.
func (b *Builder) checkOut(ctx context.Context, dir, commit, path string) (*Builder, []string, error) {
	tree := filepath.Join(dir, "tree")
	if err := os.Mkdir(tree, 0o700); err != nil {
		return nil, nil, b.Fail("create a directory for the sources of program "+b.Program.Name, err)
	}
	// With its own index, this tree is not a working tree that the repository knows of.
	env := []string{"GIT_WORK_TREE=" + tree, "GIT_INDEX_FILE=" + filepath.Join(dir, "index")}
	_, err := b.git(ctx, env, "-c", "core.hooksPath=/dev/null", "-c", "core.fsmonitor=false", "-c", "core.splitIndex=false",
		"read-tree", "--reset", "-u", "--no-sparse-checkout", commit)
	if err != nil {
		// Git does not say why it cannot write a file.
		if full := os.WriteFile(filepath.Join(dir, "probe"), make([]byte, 1<<16), 0o600); full != nil {
			return nil, nil, b.Fail("check out the sources of program "+b.Program.Name, full)
		}
		return nil, nil, b.absent(Stderr(err), err)
	}
	// The go command's build cache also depends on the directory, so use a fixed one.
	top := filepath.Join(filepath.Dir(dir), sourceDir)
	if err := os.Rename(tree, top); err != nil {
		return nil, nil, b.Fail("check out the sources of program "+b.Program.Name, err)
	}
	how := fmt.Sprintf("built from commit %.12s, with all files of the repository as they were", commit)
	if _, err := os.Stat(filepath.Join(top, ".gitmodules")); err == nil {
		how += ", but without its submodules"
	}

	at, err := b.below(top, path)
	if err != nil {
		_, name := b.Program.Source()
		return nil, nil, b.absent(nil, fmt.Errorf("%s has %w", name, err))
	}
	return at, []string{how}, nil
}

// below returns the build of a package in a copy of the repository. The module, the workspace and the vendor directory are the
// ones that the go command would use there, without GOFLAGS, which are for the module as it is now.
func (b *Builder) below(top, path string) (*Builder, error) {
	root, err := moduleOf(top, path)
	if err != nil {
		return nil, err
	}
	pkg, err := filepath.Rel(root, filepath.Join(top, path))
	if err != nil {
		return nil, err
	}
	work, home := "off", root
	if value(b.Options.Environ(), "GOWORK") != "off" {
		work = workOf(top, root)
	}
	if work != "off" {
		home = filepath.Dir(work)
	}
	mod := "readonly"
	if Existing(home, "vendor") != "" {
		mod = "vendor"
	}
	return b.in(root, "./"+filepath.ToSlash(pkg), work, mod), nil
}

// moduleOf returns the root of the module that a package below tree is in. The error says what is missing.
func moduleOf(tree, path string) (string, error) {
	dir := filepath.Join(tree, path)
	if info, err := os.Stat(dir); err != nil || !info.IsDir() || !filepath.IsLocal(path) {
		return "", fmt.Errorf("no directory %s", filepath.ToSlash(path))
	}
	root := goflags.Root(dir)
	if !within(tree, root) {
		return "", fmt.Errorf("no go.mod for %s", filepath.ToSlash(path))
	}
	return root, nil
}

// workOf returns the go.work below tree that applies in a directory, "off" if there is none.
func workOf(tree, dir string) string {
	for ; within(tree, dir); dir = filepath.Dir(dir) {
		if work := Existing(dir, "go.work"); work != "" {
			return work
		}
	}
	return "off"
}

func within(tree, dir string) bool {
	rel, err := filepath.Rel(tree, dir)
	return err == nil && filepath.IsLocal(rel)
}

// git runs git in the directory of distributed.toml and returns its output.
func (b *Builder) git(ctx context.Context, env []string, args ...string) (string, error) {
	path, err := LookPath("git", b.Options.Dir, b.Options.Environ())
	if err != nil {
		return "", errors.New("the git command is not in PATH")
	}
	cmd := b.Command(ctx, args...)
	cmd.Path, cmd.Args[0] = path, path
	// Tests that are run from a git hook have these variables, with paths that are relative to another directory.
	cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return name == "GIT_DIR" || name == "GIT_WORK_TREE" || name == "GIT_INDEX_FILE"
	})
	cmd.Env = append(append(cmd.Env, "GIT_TERMINAL_PROMPT=0"), env...)
	out, err := cmd.Output()
	if _, ran := errors.AsType[*exec.ExitError](err); err != nil && !ran {
		err = errors.New(err.Error()) // so that it is not diagnosed as a failure to start the go command
	}
	return string(out), err
}
