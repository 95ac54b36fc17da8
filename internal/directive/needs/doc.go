// Package needs has the rules of requirements: the [Words] that a directive may have, and how
// requirements are checked, merged and printed. distvet, distgen and the runtime all use it, so none
// of them has rules of its own.
//
// It is linked into every test binary, and imports next to nothing. The grammar of a directive needs
// go/ast, and is in package directive.
package needs
