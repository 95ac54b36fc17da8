//go:build !linux

package nodefiles

// FreePostgresMemory does nothing on this system.
func FreePostgresMemory(string) {}
