// Package presets tests the presets that start quickly, on the installed servers. examples/stacks has the others.
package presets

//go:generate go tool distgen
