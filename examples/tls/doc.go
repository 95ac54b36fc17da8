// Package tls partitions an etcd cluster whose peers authenticate each other by TLS.
package tls

//go:generate go tool distgen
