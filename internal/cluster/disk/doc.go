// Package disk has no code. The packages below it give a node a disk that can lose power:
//
//	volume      starts a node's file system, and sends it commands such as a power failure
//	fusefs      the file system, which only the test binaries that need it link
//	diskproto   the commands and their answers
//	durable     which data of a file survives a power failure, on real and on simulated disks
//	fileop      the log of a node's file operations, for sweeps
package disk
