//go:build !linux

package node

func allowTracer() {}
