package engine

import "slices"

// Past returns the processes before the last one that Ended has not handed over.
//
// Deprecated: Use [Lives.Ended].
func (l *Lives) Past() []Node {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.past)
}
