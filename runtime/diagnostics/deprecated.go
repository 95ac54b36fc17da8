package diagnostics

import "github.com/distkit/dist/internal/sys/host"

// OOMKills returns how many processes the kernel has killed for lack of memory, or
// nil where that is not counted.
//
// Deprecated: Use [host.OOMKills].
func OOMKills() *uint64 { return host.OOMKills() }
