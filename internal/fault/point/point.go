// Package point names crash points and message points, and counts how often a search has tried each. There are few
// points, so a search enumerates them, and chooses only the rest of a trial at random.
package point

import (
	"path"
	"strings"
)

// Max limits the number of points and files that are remembered, for a store whose file names fit no pattern.
const Max = 1000

// Or separates the points of a trigger that fires at any of them.
const Or = " | "

const after = ", after "

// A Namer names the file operations of one process: "rename wal.tmp, after sync". Saved plans have these names.
//
// An operation's place in a sequence is given by the previous operation on the same file, since threads interleave the operations
// on other files. For a directory, the previous operation is its last unsynced rename, or else the last change of its entries:
// the work of other threads in between would create points that are hardly ever passed again. The zero Namer is ready for use.
type Namer struct {
	patterns map[string]string // by path
	last     map[string]string // by path
	dirs     map[string]bool   // the paths known to be directories, because their entries have changed
	renamed  map[string]bool   // the directories in which a rename awaits its sync
}

// Name returns the point just before an operation. to is the new path of a rename or a link, and otherwise "".
func (n *Namer) Name(verb, file, to string) string {
	if n.last == nil || len(n.last) > Max {
		n.last, n.dirs, n.renamed = make(map[string]string), make(map[string]bool), make(map[string]bool)
	}
	name := verb + " " + n.pattern(file)
	changesEntry := verb == "create" || verb == "remove"
	if last := n.last[file]; last != "" && !changesEntry {
		name += after + last
	}
	if n.dirs[file] {
		delete(n.renamed, file)
	} else {
		n.last[file] = verb
	}
	if verb == "remove" || verb == "rename" {
		delete(n.last, file)
		delete(n.dirs, file)
	}
	switch {
	case to != "":
		n.last[to], n.last[path.Dir(to)] = verb, verb+" "+n.pattern(to)
		n.dirs[path.Dir(to)], n.renamed[path.Dir(to)] = true, true
	case changesEntry && !n.renamed[path.Dir(file)]:
		n.last[path.Dir(file)], n.dirs[path.Dir(file)] = name, true
	}
	return name
}

func (n *Namer) pattern(file string) string {
	if n.patterns == nil || len(n.patterns) > Max {
		n.patterns = make(map[string]string)
	}
	if n.patterns[file] == "" {
		n.patterns[file] = strings.NewReplacer("|", "?", ",", "?").Replace(strings.ToValidUTF8(Pattern(file), "*"))
	}
	return n.patterns[file]
}

// File returns the file pattern of a point. If several points are joined by Or, it uses the first.
func File(point string) string {
	first, _, _ := strings.Cut(point, Or)
	operation, _ := split(first)
	operation, _, _ = strings.Cut(operation, after)
	_, file, _ := strings.Cut(operation, " ")
	return file
}
