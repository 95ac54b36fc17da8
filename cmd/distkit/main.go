// Distkit runs distributed tests and answers questions about them.
//
//	go tool distkit test [flags] [packages] [-- go test flags]
//	go tool distkit plan [flags] [packages]
//	go tool distkit up [flags] program
//	go tool distkit report [flags] [run directory | package]
//	go tool distkit down, ps, logs, dump, doctor, clean, completion, version, help
//
// "distkit test" is go test with everything around it taken care of: it works where
// no bootstrap has been generated, reports the mistakes that distvet finds, and counts
// what became of the tests that need clusters. "distkit plan" says what those tests
// need and what would be done about it here. "distkit up" keeps a cluster of a program
// for tests to share, and "distkit doctor" looks at the machine. See docs/reference/commands.md for
// the manual.
//
// The README shows how to add distkit to a module as a tool.
package main

import "github.com/distkit/dist/cmd/internal/distkit"

func main() { distkit.Main() }
