//go:build unix

package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestUnreadable(t *testing.T) {
	if os.Getuid() != 0 {
		root := module(t, map[string]string{FileName: ""})
		if err := os.Chmod(filepath.Join(root, FileName), 0); err != nil {
			t.Fatal(err)
		}
		_, err := Load(root)
		if !errors.Is(err, fs.ErrPermission) {
			t.Errorf("Load of a file without permission: %v", err)
		}
	}
	root := module(t, nil)
	if err := os.Symlink(FileName, filepath.Join(root, FileName)); err != nil {
		t.Fatal(err)
	}
	_, err := Load(root)
	if !errors.Is(err, syscall.ELOOP) {
		t.Errorf("Load of a link to itself: %v, want ELOOP", err)
	}
}

// TestPipe would hang if Load opened the pipe.
func TestPipe(t *testing.T) {
	root := module(t, nil)
	if err := syscall.Mkfifo(filepath.Join(root, FileName), 0o666); err != nil {
		t.Skip(err)
	}
	_, err := Load(root)
	if err == nil || !strings.Contains(err.Error(), "is not a regular file") {
		t.Errorf("Load of a pipe: %v", err)
	}
}

// Windows takes both slashes, so there a backslash is right.
func TestBackslashes(t *testing.T) {
	got := strings.Join(messages(t, "[program.x]\ncommand = ['.\\bin\\x']\nready.exec = ['bin\\ready']\n[artifacts]\ndir = 'build\\a'"), "\n")
	want := `distributed.toml:2:11: program.x.command has the path ".\\bin\\x" with a backslash; write "./bin/x", which is right on Windows, too
distributed.toml:3:14: program.x.ready.exec has the path "bin\\ready" with a backslash; write "bin/ready", which is right on Windows, too
distributed.toml:5:7: artifacts.dir has the path "build\\a" with a backslash; write "build/a", which is right on Windows, too`
	if got != want {
		t.Errorf("Load says\n%s\nwant\n%s", got, want)
	}
}

func TestEndlessTemplate(t *testing.T) {
	_, err := Load(module(t, map[string]string{FileName: "[program.x]\ncommand = ['x']\nfiles.f = '/dev/zero'"}))
	if err == nil || !strings.Contains(err.Error(), "more than 8 MiB") {
		t.Errorf("got %v", err)
	}
}
