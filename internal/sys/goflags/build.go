package goflags

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// cut splits a flag. The value of a flag that has none is "true".
func cut(flag string) (name, value string) {
	name, value, ok, _ := SplitFlag(flag)
	if !ok {
		value = "true"
	}
	return name, value
}

// OfCommandLine returns the build flags among the arguments that follow "go test", one word each.
func OfCommandLine(args []string) (flags []string) {
	var line Line
	for len(args) > 0 {
		switch name, _, hasValue, _ := SplitFlag(args[0]); {
		case name != "C": // the go command removes -C before go test reads its flags
			args, _ = line.Take(args) // go test has accepted the line
		case hasValue || len(args) == 1:
			args = args[1:]
		default:
			args = args[2:]
		}
	}
	for _, f := range line.Known {
		if roleOf(f.Name) != irrelevant {
			flags = append(flags, "-"+f.Name+"="+f.Value)
		}
	}
	if line.Packages == nil {
		line.Packages = []string{"."}
	}
	return applyTo(line.Packages, flags)
}

// applyTo repeats the compiler flags that have no pattern, once for each of packages. Such flags apply only to the packages on
// the command line, and the command line that builds a program names only its main package.
func applyTo(packages, flags []string) (all []string) {
	for _, flag := range flags {
		all = append(all, flag)
		name, value := cut(flag)
		if pattern, args := cutPattern(value); roleOf(name) == perPackage && name != "ldflags" && pattern == "" {
			for _, pkg := range packages {
				all = append(all, "-"+name+"="+pkg+"="+args)
			}
		}
	}
	return all
}

// Partition separates the flags that change an executable from the others.
func Partition(flags []string) (build, others []string) {
	for _, flag := range flags {
		if name, _ := cut(flag); roleOf(name) == irrelevant {
			others = append(others, flag)
		} else {
			build = append(build, flag)
		}
	}
	return build, others
}

// Rebase rewrites flags that are relative to the directory from, so that they mean the same in the directory to. Both
// directories are absolute. Flags that a later flag overrides are left out.
func Rebase(flags []string, from, to string) (rebased []string) {
	for _, flag := range flags {
		name, value := cut(flag)
		if moved := rebaseValue(name, value, from, to); moved != value {
			flag = "-" + name + "=" + moved
		}
		flag = "-" + strings.TrimLeft(flag, "-")
		if roleOf(name) == perPackage {
			rebased = slices.DeleteFunc(rebased, func(earlier string) bool { return earlier == flag })
		} else {
			rebased = Without(rebased, name)
		}
		rebased = append(rebased, flag)
	}
	return rebased
}

func rebaseValue(name, value, from, to string) string {
	switch roleOf(name) {
	case file:
		if name != "pgo" || value != "auto" && value != "off" {
			return absolute(from, value)
		}
	case command:
		if words := Split(value); words != nil && filepath.Base(words[0]) != words[0] {
			words[0] = absolute(from, words[0])
			return Join(words)
		}
	case patterns:
		list := strings.Split(value, ",")
		for i, pattern := range list {
			list[i] = rebasePattern(pattern, from, to)
		}
		return strings.Join(list, ",")
	case perPackage:
		if pattern, args := cutPattern(value); pattern != "" {
			return rebasePattern(pattern, from, to) + "=" + args
		}
	}
	return value
}

// rebasePattern keeps a pattern of directories relative, because in a flag an absolute one matches nothing.
func rebasePattern(pattern, from, to string) string {
	if !IsRelative(pattern) || from == to {
		return pattern
	}
	rel, err := filepath.Rel(to, filepath.Join(from, pattern))
	if err != nil {
		return pattern
	}
	return "./" + filepath.ToSlash(rel)
}

// IsRelative reports whether a package pattern is a relative path, such as "./..." or "..".
func IsRelative(pattern string) bool {
	first, _, _ := strings.Cut(pattern, "/")
	return first == "." || first == ".."
}

func absolute(dir, path string) string {
	switch {
	case path == "":
		return ""
	case filepath.IsAbs(path):
		return filepath.Clean(path)
	}
	return filepath.Join(dir, path)
}

// cutPattern splits the value of a flag such as -gcflags.
func cutPattern(value string) (pattern, args string) {
	pattern, args, ok := strings.Cut(strings.TrimSpace(value), "=")
	if !ok || strings.HasPrefix(pattern, "-") {
		return "", value
	}
	return strings.TrimSpace(pattern), args
}

// ForPackage returns the arguments that a flag such as -gcflags gives to a package, taken from the last such flag whose pattern
// matches. The pattern "" stands for the packages on the command line.
func ForPackage(flags []string, name string, matches func(pattern string) bool) string {
	for _, flag := range slices.Backward(flags) {
		n, value := cut(flag)
		if pattern, args := cutPattern(value); n == name && matches(pattern) {
			return args
		}
	}
	return ""
}

// IsOn reports whether the last of the named flags is present, and neither empty nor false.
func IsOn(flags []string, names ...string) bool {
	for _, flag := range slices.Backward(flags) {
		if name, value := cut(flag); slices.Contains(names, name) {
			on, err := strconv.ParseBool(value)
			return on || err != nil && value != ""
		}
	}
	return false
}

// Coverage names the build flags that turn coverage on.
var Coverage = []string{"cover", "covermode", "coverpkg"}

// Without returns a copy of flags that lacks the named ones.
func Without(flags []string, names ...string) []string {
	return slices.DeleteFunc(slices.Clone(flags), func(flag string) bool {
		name, _ := cut(flag)
		return slices.Contains(names, name)
	})
}

// Join is the inverse of Split.
func Join(words []string) string {
	quoted := slices.Clone(words)
	for i, word := range words {
		switch {
		case word != "" && !strings.ContainsAny(word, " \t\r\n"):
		case strings.Contains(word, "'"):
			quoted[i] = `"` + word + `"`
		default:
			quoted[i] = "'" + word + "'"
		}
	}
	return strings.Join(quoted, " ")
}
