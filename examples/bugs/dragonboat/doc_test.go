// Package dragonboat searches the Raft library github.com/lni/dragonboat for bugs, through a small
// key-value server.
//
//	GOWORK=off DIST_EXPLORE=10m go test -v -timeout=0
//
// The module is outside the workspace, so that the library has the dependencies that it was released with.
package dragonboat

//go:generate go tool distgen
