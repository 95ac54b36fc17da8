// Package serve tests Serve and Do as a user sees them.
package serve

//go:generate go run github.com/distkit/dist/cmd/distgen
