// Package disk links the file system behind [github.com/distkit/dist.Node.PowerOff] and
// [github.com/distkit/dist.Node.Disk] into a test binary. It has no API, and tests do not import it.
//
// distgen adds a blank import of it to the bootstrap of each package whose tests inject disk faults.
// Other test binaries do without it, so their nodes start sooner.
package disk
