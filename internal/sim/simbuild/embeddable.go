package simbuild

import (
	"slices"

	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/text/lazy"
)

// embeddable returns the packages whose methods a test may call in an embedded node, once for each path. It takes the output of
// go list -deps -test, in which a package follows all that it imports.
//
// dist has no such methods, and neither has a library that only dist imports. Editing that would have Go compile most of dist
// again, which otherwise happens once for all simulations. If the user's code imports the library too, it is edited nevertheless:
// a test may unlock a node's file lock, or stop its ticker.
func embeddable(packages []gobuild.Package) (selected []*gobuild.Package) {
	isImported := make(map[string]bool) // by the user's code, directly or through other libraries
	isSelected := make(map[string]bool)
	for i := range slices.Backward(packages) {
		p := &packages[i]
		isUsers := !p.DepOnly || getsDefaultSites(p) || isImported[p.ImportPath] && !p.IsDist()
		if !isUsers {
			continue
		}
		for _, imported := range p.Imports {
			isImported[imported] = true
		}
		if path := p.Path(); p.Module != nil && !p.IsDist() && !hasNoServer().MatchString(path) && !isSelected[path] {
			isSelected[path] = true
			selected = append(selected, p)
		}
	}
	return selected
}

// hasNoServer matches libraries of dist that need no edits even if the user's code imports them, as gRPC does with x/sys and hpack.
// They run on behalf of their caller, and have no object through which a test could reach a simulated node. A library that is
// missing here only costs time.
var hasNoServer = lazy.Regexp(`^(golang\.org/x/(sys|net/http2/hpack)|github\.com/(fxamacker/cbor|x448/float16|pelletier/go-toml|anishathalye/porcupine|hanwen/go-fuse))(/|$)`)
