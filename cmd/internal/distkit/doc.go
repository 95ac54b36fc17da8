// Package distkit implements the distkit command, which runs distributed tests and inspects their
// clusters and results.
//
// Each subcommand has its own file. Information about tests comes from packages generator and
// runtime/manager; this package makes no decisions about them.
package distkit
