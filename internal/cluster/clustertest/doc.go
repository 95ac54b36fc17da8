// Package clustertest provides fixtures for testing the core with real processes: a small server for
// nodes to run, and local and remote owners to lease it from. Only tests import it.
//
// The test binary itself is that server, so nothing has to be built. Its TestMain must call [Main].
package clustertest
