// Package launcher runs the current binary again in a special role, optionally
// in new Linux namespaces: the switch of a cluster's networks, the server of a
// disk, or the process that mounts a disk and then becomes a node's program.
//
// The parent names the role in an environment variable and passes a socket. The
// child checks for its role in an init function, before any test code runs.
// Messages on the socket use package passfd.
//
// The package is empty on other systems.
package launcher
