// Package sweep groups the sweeps, which try every case of a short scenario in turn, where a search draws cases at random.
//
//	crash      explore.Crashes and explore.DiskErrors; crash/crashstate lists the directories that a crash can leave,
//	           and crash/verifier runs the check on one of them
//	exchange   explore.Exchanges and explore.Interleavings, of exchange/nodes or of exchange/copies; exchange/tap
//	           records, breaks and holds a service's requests, and exchange/order chooses their order
package sweep
