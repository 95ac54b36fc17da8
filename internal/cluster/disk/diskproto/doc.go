// Package diskproto is what a node's disk is asked, and what it answers. Both the real disks and the simulated kernel speak it, so
// it imports nothing that starts or mounts anything.
package diskproto
