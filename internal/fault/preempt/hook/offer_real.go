//go:build !distsim

package hook

func offer(string) {}
