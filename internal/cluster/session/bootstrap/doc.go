// Package bootstrap holds the plans of the generated bootstraps. It finds a test's entry, checks it
// against the directive in the source, and merges it with the options of a Require.
package bootstrap
