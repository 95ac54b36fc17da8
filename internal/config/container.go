package config

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

var (
	runKeys       = []string{"package", "command", "image", "dockerfile"} // a program has exactly one of these keys
	buildKeys     = []string{"context", "build_args"}                     // allowed only with dockerfile
	containerKeys = []string{"entrypoint", "memory", "cpus"}              // allowed only with image or dockerfile
)

// imageKey is the key that makes the program a container.
func (p *Program) imageKey() string {
	if p.Dockerfile != "" {
		return "dockerfile"
	}
	return "image"
}

// checkDockerfile makes the paths of a build absolute, and names the image that it yields.
func (l *loader) checkDockerfile(p *Program, prefix string, section pos) {
	if p.Dockerfile == "" {
		for _, key := range buildKeys {
			if l.config.Source(prefix+key) != sourceDefault {
				l.failKey(prefix+key, section, "is given without dockerfile", `add dockerfile = "Dockerfile", or remove it`)
			}
		}
		return
	}
	if p.Image != "" || p.Package != "" || len(p.Command) > 0 {
		l.failKey(prefix+"dockerfile", section, "is given besides package, command or image", "keep one of them")
		return
	}
	locate := func(key string, path *string, dir bool, what string) {
		written := *path
		if *path = l.absolute(key, written); !l.good(key) {
			return
		}
		*path = filepath.Clean(*path)
		if info, err := os.Stat(*path); err != nil {
			l.failKey(key, section, "is "+quote(written)+", which cannot be read: "+reason(err), "name "+what+" relative to "+FileName)
		} else if info.IsDir() != dir {
			l.failKey(key, section, "is "+quote(written)+", which is not "+what, "dockerfile names the file, and context the directory of the build")
		}
	}
	locate(prefix+"dockerfile", &p.Dockerfile, false, "a file")
	if p.Context == "" {
		p.Context = filepath.Dir(p.Dockerfile)
	} else {
		locate(prefix+"context", &p.Context, true, "a directory")
	}
	// An image's name cannot end in a separator or have several in a row; a program's name can.
	words := strings.FieldsFunc(strings.ToLower("dist-"+p.Name), func(r rune) bool { return r == '-' || r == '_' })
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", p.Name, p.Dockerfile, p.Context, p.BuildArgs))
	p.Image = fmt.Sprintf("localhost/%s:%x", strings.Join(words, "-"), sum[:6])
}

// A memoryValue is a number of bytes, written with a unit. Units are powers of 1024, as in Docker.
type memoryValue struct{ p *int64 }

const (
	minMemory   = 6 << 20 // Docker refuses less
	maxMemory   = 1024 << 40
	memoryUnits = "kmgt"
)

func (v memoryValue) set(n *node, r report) {
	if n.kind != kindString {
		wrongKind(n, v, r)
		return
	}
	v.parse(n.text, r)
}

func (v memoryValue) parse(text string, r report) {
	unit := strings.TrimLeft(text, "0123456789.")
	size, err := strconv.ParseFloat(strings.TrimSuffix(text, unit), 64)
	unit = strings.TrimSuffix(strings.ToLower(strings.TrimSpace(unit)), "b")
	for i, u := range memoryUnits {
		if unit == string(u) || unit == string(u)+"i" {
			size, unit = size*float64(int64(1)<<(10*(i+1))), ""
		}
	}
	if err != nil || unit != "" || size < minMemory || size > maxMemory {
		r(pos{}, "is "+quote(text), mustBe(v))
		return
	}
	*v.p = int64(size)
}

func (v memoryValue) literal() string {
	if *v.p == 0 {
		return `""`
	}
	size, unit := *v.p, "B"
	for _, u := range strings.ToUpper(memoryUnits) {
		if size%1024 == 0 {
			size, unit = size/1024, string(u)+"iB"
		}
	}
	return quote(strconv.FormatInt(size, 10) + unit)
}

func (v memoryValue) allowed() string { return `a size such as "512MiB" or "1.5g", at least 6 MiB` }
