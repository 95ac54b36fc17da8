// Package libraries runs released libraries in the simulation, unchanged. Each test builds a small server from a library,
// and searches it for failures. The servers are correct, so a failure points to the simulator.
//
// The module is outside the workspace, which would otherwise select its versions. Run:
//
//	GOWORK=off DIST_SIMULATE=twice go test -C examples/libraries -v -timeout=30m
package libraries

//go:generate go tool distgen
