// Package leaselog writes the files that describe a test binary's use of clusters, from which
// distkit test shows its progress and its summary.
package leaselog
