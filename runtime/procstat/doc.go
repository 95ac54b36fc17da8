// Package procstat reads /proc/PID/stat on Linux.
//
// Deprecated: Use [github.com/distkit/dist/runtime/host].
package procstat
