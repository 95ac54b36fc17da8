// Package untracked reads files without making them inputs of Go's test cache. Errors yield empty
// results: its callers only look for hints in the tests' source.
package untracked
