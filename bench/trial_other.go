//go:build !linux

package main

// The faults of the zoo need Linux.
var trialLines []line
