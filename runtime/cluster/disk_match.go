package cluster

// DiskMatch reports whether a pattern selects a file that a node's disk has or has had. If not, it
// returns some of the names that it has had. It fails if the node has no disk of its own.
func (l *Hold) DiskMatch(node int, pattern string) (ok bool, names []string, err error) {
	release, err := l.hold(node)
	if err != nil {
		return false, nil, err
	}
	defer release()
	n := l.nodes[node]
	if err := n.hasDisk(); err != nil {
		return false, nil, err
	}
	return n.disk.Match(pattern)
}
