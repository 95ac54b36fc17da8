package main

import (
	"archive/tar"
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing/fstest"

	oci "github.com/opencontainers/image-spec/specs-go/v1"
)

// An image describes the contents of a container image.
type image struct {
	paths    []string     // files and directories of this machine; the libraries that they need are added
	packages string       // the Debian packages that provide the paths
	files    fstest.MapFS // further files
	config   oci.ImageConfig

	entrypoint string   // a script in entrypoints, which adds a shell to the image; "": no script and no shell
	user       string   // the user that the script switches to
	owned      []string // directories of that user
}

// entrypoint is where an image has its script.
const entrypoint = "/usr/local/bin/docker-entrypoint.sh"

//go:embed entrypoints
var entrypoints embed.FS

// shell is what the entrypoints, the scripts that they run and the recipes need.
var shell = []string{
	"/bin/sh", "/bin/cat", "/bin/chmod", "/bin/chown", "/bin/grep", "/bin/mkdir", "/bin/rm", "/bin/sed", "/bin/sleep",
	"/usr/bin/dirname", "/usr/bin/id", "/usr/bin/setpriv",
}

// rootFS returns the files of the image.
func (im image) rootFS() (fs.FS, error) {
	files := fstest.MapFS{}
	maps.Copy(files, im.files)
	paths := im.paths
	if im.entrypoint != "" {
		script, err := entrypoints.ReadFile("entrypoints/" + im.entrypoint)
		if err != nil {
			return nil, err
		}
		const uid = 999
		files[entrypoint[1:]] = &fstest.MapFile{Data: script, Mode: 0o755}
		files["etc/passwd"] = text(fmt.Sprintf("root:x:0:0::/:/bin/sh\n%s:x:%d:%[2]d::/:/bin/sh\n", im.user, uid))
		files["etc/group"] = text(fmt.Sprintf("root:x:0:\n%s:x:%d:\n", im.user, uid))
		files["tmp"] = &fstest.MapFile{Mode: fs.ModeDir | fs.ModeSticky | 0o777}
		for _, dir := range im.owned {
			files[dir[1:]] = &fstest.MapFile{Mode: fs.ModeDir | 0o755, Sys: &tar.Header{Uid: uid, Gid: uid}}
		}
		paths = slices.Concat(paths, shell)
	}
	if len(paths) > 0 {
		for _, dir := range []string{"bin", "lib", "lib64"} {
			files[dir] = link("usr/" + dir)
		}
		binaries, err := add(files, paths)
		if err != nil {
			return nil, fmt.Errorf("%w; install Debian's %s", err, im.packages)
		}
		libraries, err := output(exec.Command("ldd", binaries...))
		if err != nil {
			return nil, err
		}
		found := regexp.MustCompile(`/[^\s:]+`).FindAllString(libraries, -1)
		if _, err := add(files, slices.Compact(slices.Sorted(slices.Values(found)))); err != nil {
			return nil, err
		}
	}
	// MapFS would synthesize read-only parent directories.
	for _, name := range slices.Collect(maps.Keys(files)) {
		for dir := filepath.Dir(name); dir != "." && files[dir] == nil; dir = filepath.Dir(dir) {
			files[dir] = directory()
		}
	}
	return files, nil
}

// add copies files and directories of this machine, and returns the ELF files among them.
// A link to a file becomes a copy of the file.
func add(files fstest.MapFS, paths []string) (binaries []string, err error) {
	for _, root := range paths {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := os.Stat(path)
			if err != nil || !info.Mode().IsRegular() {
				return nil // a directory, or a link to a file that is not installed
			}
			data, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			dir, err := filepath.EvalSymlinks(filepath.Dir(path)) // /lib is a link to /usr/lib
			if err != nil {
				return err
			}
			files[filepath.Join(dir, filepath.Base(path))[1:]] = &fstest.MapFile{Data: data, Mode: info.Mode().Perm()}
			if bytes.HasPrefix(data, []byte("\x7fELF")) {
				binaries = append(binaries, path)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return binaries, nil
}

func text(s string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(s), Mode: 0o644} }

func directory() *fstest.MapFile { return &fstest.MapFile{Mode: fs.ModeDir | 0o755} }

func link(to string) *fstest.MapFile {
	return &fstest.MapFile{Data: []byte(to), Mode: fs.ModeSymlink | 0o777}
}

func output(command *exec.Cmd) (string, error) {
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", command, err)
	}
	return string(out), nil
}
