package inject

import "github.com/distkit/dist/runtime/host"

// groupSize counts a process and those of its descendants that are in its process group.
func groupSize(leader int) int64 {
	size := int64(1)
	for todo := host.Children(leader); len(todo) > 0; todo = append(todo[1:], host.Children(todo[0])...) {
		if p, ok := host.Stat(todo[0]); ok && p.PGRP == leader && !p.Zombie() {
			size++
		}
	}
	return size
}
