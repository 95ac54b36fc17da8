//go:build !linux

package gobuild

// goTest returns nothing: on this system, the command line of go test is not read. The flags in GOFLAGS are still known.
func goTest() (args []string, dir string) { return nil, "" }
