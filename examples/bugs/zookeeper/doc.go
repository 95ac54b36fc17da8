// Package zookeeper shows crashes after which ZooKeeper 3.8.0 does not start, or has lost a write.
package zookeeper

//go:generate go tool distgen
