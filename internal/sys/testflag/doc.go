// Package testflag reads the flags of package testing, even before they are parsed: a bootstrap
// runs before m.Run, and a node never gets there.
package testflag
