// Package crashlog finds the cause of a process's exit in its log: the panic, the exception, the
// failed assertion or the fatal log line.
//
// A log is read as a sequence of entries, each a report of a language runtime or a log line. An
// entry that may explain an exit has a rank, which also limits how far from the end of the log it
// may be. The highest rank wins, and among equals the last entry. Stack traces do not count toward
// that distance.
//
// The package does no I/O, and compiles its patterns on first use, because every node imports it.
package crashlog
