// Package message names what nodes say to each other, and delays or loses single messages. It is to the network what package
// point is to a disk.
//
//	Reader    finds the messages of one connection, and labels them
//	Watcher   sees the connections of a cluster, and collects their points
//	Trap      waits for a point, and holds its message
//
// A point is a kind of request or reply between two groups: "POST /install from ctl to store". Saved plans have these names.
//
// Nothing here can reorder, double or alter bytes: a [fault.Gate] only stalls one direction of a connection, or has it reset.
package message
