// Package membership tests what operators do to a cluster: joins, a failover, a rolling restart and a change of address.
package membership
