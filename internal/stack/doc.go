// Package stack dumps the goroutines of this process, finds the user's frames in a stack, and shortens function names.
package stack
