package process

import "github.com/distkit/dist/internal/sys/lineage"

// A tree is all processes of a node.
type tree = *lineage.Tree

// kernelKills says that the lifeline kills a node even if it is paused.
const kernelKills = true

// follow is called when the node's first process has started.
func (n *node) follow() { n.tree = lineage.NewTree(n.PID(), n.id, n.began) }

func (n *node) startProgram() (err error) {
	n.cmd, err = startMarked(n.cmd, n.id)
	return err
}

// The rest is for systems that have to record process groups: see tree_other.go.

func killDescendants()               {}
func watchGroups(int, string)        {}
func killGroups(string)              {}
func recordedGroups(string) []string { return nil }
func passGate()                      {}
