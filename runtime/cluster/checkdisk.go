package cluster

// CheckDisk returns why the disk of a node cannot have faults; nil if it can.
func (l *Hold) CheckDisk(node int) error {
	release, err := l.hold(node)
	if err != nil {
		return err
	}
	defer release()
	return l.nodes[node].hasDisk()
}
