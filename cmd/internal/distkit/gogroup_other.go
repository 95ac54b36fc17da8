//go:build !unix

package distkit

// inOwnGroup is inOurGroup where there are no process groups.
var inOwnGroup = inOurGroup
