package config

import (
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// useCopy is the remedy for a template that is too large.
const useCopy = "use copy, which takes files of any size, as they are"

// A copyValue is the value of the key copy: a table from destinations on a node to sources on this
// machine.
type copyValue struct{ p *map[string]string }

func (v copyValue) set(n *node, r report) {
	if n.kind != kindTable {
		wrongKind(n, v, r)
		return
	}
	all := map[string]string{}
	for _, m := range n.members {
		switch {
		case !path.IsAbs(m.name) && !filepath.IsLocal(m.name) || strings.ContainsAny(m.name, "\\\x00"):
			outside(m, r)
		case strings.Contains(m.name, "{{"):
			r(m.at, "has the destination "+quote(m.name)+", a template", "write a plain name: a relative one is in the node's directory")
		case m.value.kind == kindTable:
			r(m.at, "has a table as the source of "+quote(m.name), "put a destination that contains a dot in quotes")
		case m.value.kind != kindString || m.value.text == "":
			r(m.value.at, "has "+m.value.String()+" as the source of "+quote(m.name), "name a file or a directory")
		default:
			all[m.name] = m.value.text
		}
	}
	if len(all) == len(n.members) {
		*v.p = all
	}
}

func (v copyValue) parse(text string, r report) { parseTOML(text, v, r) }
func (v copyValue) literal() string             { return inlineTable(*v.p) }
func (v copyValue) allowed() string             { return "a table from destinations to files or directories" }

// checkCopy cleans the destinations of copy, and makes its sources absolute.
func (l *loader) checkCopy(p *Program, key string) {
	written := p.Copy
	if p.Copy = nil; len(written) > 0 {
		p.Copy = make(map[string]string, len(written))
	}
	for _, name := range slices.Sorted(maps.Keys(written)) {
		fail := func(problem, remedy string) {
			if s := l.config.sources[key]; s.env == "" && s.value != nil {
				l.failAt(s.value.member(name).at, key, key+" "+problem, remedy)
			} else {
				l.failKey(key, pos{}, problem, remedy)
			}
		}
		errs := len(l.errs)
		dest, source := path.Clean(name), l.absolute(key, written[name])
		if len(l.errs) > errs {
			continue
		}
		info, err := os.Stat(source)
		switch {
		case path.IsAbs(dest) && p.Image == "":
			fail("has the absolute destination "+quote(name)+", which only a container can have", `write a name in the node's directory, such as "data"`)
		case err != nil:
			fail("has the source "+quote(written[name])+", which cannot be read: "+reason(err), "name a file or a directory relative to "+FileName+"; the destination is on the left, the source on the right")
		case !info.IsDir() && !info.Mode().IsRegular():
			fail("has the source "+quote(written[name])+", which is neither a file nor a directory", "name one that is")
		case !info.IsDir() && (dest == "." || strings.HasSuffix(name, "/")):
			fail("copies the file "+quote(written[name])+" to the directory "+quote(name), "name the copy itself: "+quote(path.Join(dest, filepath.Base(source))))
		case p.Copy[dest] != "":
			fail("has the destination "+quote(dest)+" twice", "remove one")
		case p.Files[dest] != "":
			fail("has the destination "+quote(dest)+", and so has files", "remove one")
		}
		p.Copy[dest] = filepath.Clean(source)
	}
}
