// Package stack dumps the goroutines of this process and shortens function names.
package stack
