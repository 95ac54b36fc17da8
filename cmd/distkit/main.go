// Distkit runs distributed tests, and inspects their clusters and results.
//
//	go tool distkit test [flags] [packages] [-- go test flags]
//	go tool distkit plan [flags] [packages]
//	go tool distkit up [flags] program
//	go tool distkit report [flags] [run directory | package]
//	go tool distkit down, ps, logs, dump, doctor, clean, completion, version, help
//
// "distkit test" wraps go test: it works without a generated bootstrap, reports the mistakes that
// distvet finds, and summarizes the results of the tests that need clusters. "distkit plan" shows
// what those tests need, and how they would run on this machine. "distkit up" keeps a program's
// cluster running for tests to share, and "distkit doctor" checks the machine. See
// docs/reference/commands.md for the manual.
//
// The README shows how to add distkit to a module as a tool.
package main

import "github.com/distkit/dist/cmd/internal/distkit"

func main() { distkit.Main() }
