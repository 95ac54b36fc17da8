package config

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// absolute takes a path of the file as relative to the file, because tests run
// in the directories of their packages. For a path of the environment there is
// no such place. No shell reads the file, so ~ and $HOME are expanded here.
func (l *loader) absolute(key, path string) string {
	if strings.HasPrefix(path, "{{") { // of ready and reset
		return path
	}
	first, rest, _ := strings.Cut(filepath.ToSlash(path), "/")
	switch {
	case first == "~" || first == "$HOME" || first == "${HOME}":
		home, err := os.UserHomeDir()
		if err != nil {
			l.failKey(key, pos{}, "has the path "+quote(path)+", and there is no home directory: "+err.Error(), "write the whole path")
			return path
		}
		return filepath.Join(home, rest)
	case strings.HasPrefix(first, "~") || strings.HasPrefix(first, "$") || strings.HasPrefix(first, "%"):
		l.failKey(key, pos{}, "has the path "+quote(path)+", but dist does not expand "+first,
			"write the whole path, one relative to "+FileName+", or one that begins with ~/")
		return path
	case runtime.GOOS != "windows" && strings.Contains(path, `\`):
		l.failKey(key, pos{}, "has the path "+quote(path)+" with a backslash", "write "+quote(strings.ReplaceAll(path, `\`, "/"))+", which is right on Windows, too")
		return path
	case filepath.IsAbs(path):
		return path
	case l.config.sources[key].env != "":
		l.failKey(key, pos{}, "has the relative path "+quote(path), "make it absolute: each package's tests run in a directory of their own")
		return path
	}
	return filepath.Join(filepath.Dir(l.config.File), filepath.FromSlash(path))
}

// resolve makes the path of a command absolute, in place. A name without a
// slash is left to PATH.
func (l *loader) resolve(key string, command []string) {
	if len(command) > 0 && strings.ContainsAny(command[0], `/\`) {
		command[0] = l.absolute(key, command[0])
	}
}

func checkSearchDir(text string) (problem, remedy string) {
	if !strings.HasPrefix(text, "$") && !strings.HasPrefix(text, "/") && !filepath.IsAbs(text) {
		return "is not an absolute path", `write one such as "/opt/kv/bin" or "$HOME/bin"`
	}
	return checkText(text)
}
