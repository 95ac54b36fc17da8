//go:build !linux

package antithesis

// Only Linux reports that a file has been opened.
type watcher struct{}

func watch(*Collector) *watcher { return nil }
func (*watcher) drain()         {}
func (*watcher) close()         {}
