// Package inspector answers distkit dump inside a test binary: which tests have clusters, and the
// stacks and profiles of their nodes. Package runtime/inspect is the transport.
package inspector
