// Package stores runs [github.com/distkit/dist/explore.Crashes] on embedded stores. Each has one
// file, with its adapter and the failures that the sweep must find. bbolt, pebble and SQLite must
// have none.
package stores

//go:generate go tool distgen
