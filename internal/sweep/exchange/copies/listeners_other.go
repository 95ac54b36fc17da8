//go:build !linux

package copies

// listeningPorts returns nil. Only Linux shows the traffic without via, so nothing else needs them.
func listeningPorts() []uint16 { return nil }
