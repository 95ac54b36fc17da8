// Package simulation has the searches that package e2e/simulation runs, in a simulation and on real processes.
package simulation

// Inits names the init functions that have run in this process.
var Inits []string

func init() { Inits = append(Inits, "library") }
