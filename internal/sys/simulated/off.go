//go:build !distsim

package simulated

// On is true in the binary of simulated trials.
const On = false
