// Package stacks sweeps small services on real servers, through the usual client libraries. Each has a correct version, and one
// with an everyday mistake. No server needs any configuration.
package stacks

//go:generate go tool distgen
