// Package requirement is the data in a bootstrap: what one test needs ([Requirement]), and what
// the bootstrap of one package knows ([Plan]). distgen writes these values from a test's directives,
// and passes them to [github.com/distkit/dist/runtime.Load]. Tests do not import this package.
package requirement
