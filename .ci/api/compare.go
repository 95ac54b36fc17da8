package main

import (
	"go/types"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// A breakage is an incompatible change.
type breakage struct {
	name    string // "runtime/manager.Lease.Heal", or a package's directory
	message string // from apidiff
}

// key identifies a breakage without naming types, which may move.
func (b breakage) key() string {
	if b.message == "added" || b.message == "removed" {
		return b.name + " " + b.message
	}
	return b.name + " changed"
}

// Merged names start with a letter that decides whether apidiff sees them as exported.
const (
	publicMark = "Ω"
	hiddenMark = "ω"
)

// merge moves the declarations of pkg into merged, under qualified names.
//
// apidiff follows an alias only within a package. It reports a type that has moved
// to another package as changed, and does not look at its fields and methods. With
// the whole repository in one package, a move is a renaming, which apidiff checks
// in full. Types of packages that are not importable count as unexported: they
// matter where the API exposes them.
func merge(merged, pkg *types.Package, qualifier string, importable bool) {
	for _, name := range pkg.Scope().Names() {
		obj := pkg.Scope().Lookup(name)
		mark := hiddenMark
		if importable && obj.Exported() {
			mark = publicMark
		}
		name = mark + qualifier + "." + name
		switch obj := obj.(type) {
		case *types.TypeName:
			if generic := forwarded(obj); generic != nil {
				merged.Scope().Insert(types.NewTypeName(obj.Pos(), merged, name, generic))
				continue
			}
			// In place, because the type points back to its name.
			*obj = *types.NewTypeName(obj.Pos(), merged, name, obj.Type())
			merged.Scope().Insert(obj)
		case *types.Const:
			merged.Scope().Insert(types.NewConst(obj.Pos(), merged, name, obj.Type(), obj.Val()))
		case *types.Var:
			merged.Scope().Insert(types.NewVar(obj.Pos(), merged, name, obj.Type()))
		case *types.Func:
			merged.Scope().Insert(types.NewFunc(obj.Pos(), merged, name, obj.Signature()))
		}
	}
}

// forwarded returns G if obj is declared as A[P C] = G[P] with the constraints of G,
// and nil otherwise. apidiff does not see that such an alias is just another name.
func forwarded(obj *types.TypeName) *types.Named {
	alias, ok := obj.Type().(*types.Alias)
	if !ok || alias.TypeParams().Len() == 0 {
		return nil
	}
	target, ok := types.Unalias(alias).(*types.Named)
	if !ok || target.TypeArgs().Len() != alias.TypeParams().Len() {
		return nil
	}
	for p := range alias.TypeParams().TypeParams() {
		// Constraints are compared as text, because they may mention the parameters.
		if target.TypeArgs().At(p.Index()) != p || p.Underlying().String() != target.TypeParams().At(p.Index()).Underlying().String() {
			return nil
		}
	}
	return target.Origin()
}

var (
	// apidiff calls a method "import/path.(*Ωdir.Type).Method".
	methodNoise = regexp.MustCompile(`^[^ ]*?[` + publicMark + hiddenMark + `]|\)`)
	unmark      = strings.NewReplacer(publicMark, "", hiddenMark, "")
)

// compare returns the incompatible changes from old to current. It may repeat them.
func compare(old, current *api) []breakage {
	var found []breakage
	for _, dir := range old.dirs {
		if !slices.Contains(current.dirs, dir) {
			found = append(found, breakage{dir, "removed"})
		}
	}
	for goos, merged := range old.merged {
		for _, c := range apidiff.Changes(merged, current.merged[goos]).Changes {
			if !c.Compatible {
				name, message, _ := strings.Cut(c.Message, ": ")
				found = append(found, breakage{unmark.Replace(methodNoise.ReplaceAllString(name, "")), unmark.Replace(message)})
			}
		}
	}
	return found
}
