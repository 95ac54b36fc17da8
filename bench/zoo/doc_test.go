// Package zoo measures how well package explore finds bugs, on a Raft server in which they are planted.
// See README.md.
package zoo

//go:generate go run github.com/distkit/dist/cmd/distgen
