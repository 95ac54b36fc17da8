package engine

import "slices"

// Past returns the node's earlier processes that Ended has not returned yet.
//
// Deprecated: Use [Lives.Ended].
func (l *Lives) Past() []Node {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.past)
}
