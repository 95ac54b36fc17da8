//go:build !linux

package main

// killPlugins does nothing: dist starts this program only on Linux.
func killPlugins() {}
