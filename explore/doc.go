// Package explore searches for the faults that break a system.
//
// [Crashes] tries every crash point of a short workload on a storage library:
//
//	//dist:nodes=1
//	func TestCrashes(t *testing.T) { explore.Crashes(t, dist.Require(t).Node(0), fill, verify) }
//
// docs/crashes.md has a complete example.
package explore
