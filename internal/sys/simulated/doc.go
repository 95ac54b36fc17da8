// Package simulated tells dist's own code that it runs in a simulation. There it has the machine to itself, and only a part of /proc.
package simulated

// Tag is the build tag of that binary.
const Tag = "distsim"
