// Package vet has what the analyzer says about a package, as data: the table of [Findings] that
// distvet reports, and the [Result] from which distgen writes a bootstrap. The checks themselves are
// in package [github.com/distkit/dist/analyzer].
package vet
