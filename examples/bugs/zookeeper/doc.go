// Package zookeeper shows that ZooKeeper does not sync its first snapshot.
package zookeeper

//go:generate go tool distgen
