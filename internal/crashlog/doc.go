// Package crashlog finds in the log of a process why it has exited: the panic, the exception, the
// failed assertion or the fatal log line.
//
// A log is read as a sequence of entries, each a report of a language runtime or a log line. An
// entry that may explain an exit has a rank, which also says how far from the end it still counts.
// The highest rank wins, and among equals the last entry. Stack traces add nothing to that distance.
//
// The package does no I/O, and compiles its patterns on first use, because every node imports it.
package crashlog
