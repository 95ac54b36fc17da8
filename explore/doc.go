// Package explore searches for the faults that break a system.
//
// [Run] runs trials with random faults until one fails, shrinks that trial to the faults that matter, and
// saves it as a regression test:
//
//	//dist:nodes=3 program=kv
//	func TestExplore(t *testing.T) {
//		explore.Run(t, func(t *explore.T) {
//			c := dist.Require(t, dist.Args(explore.Choose(t, "-snapshot-every=20", "-snapshot-every=2000")))
//			w := workload.Register(t, c, dial)
//			t.Faults(c)
//			w.Check()
//		})
//	}
//
// Plain go test replays the saved plans and runs one trial, or five in a simulation.
// DIST_EXPLORE=5m go test searches.
//
// [Crashes] tries every crash point of a short workload on a storage library, and [DiskErrors] makes its file operations fail:
//
//	//dist:nodes=1
//	func TestCrashes(t *testing.T) { explore.Crashes(t, dist.Require(t).Node(0), fill, verify) }
//
// [Exchanges] breaks every query and call that a service makes for one request:
//
//	explore.Exchanges(t, c.Group("api"), placeOrder, chargedOnce)
//
// [Interleavings] tries two requests in each order of their queries and calls:
//
//	explore.Interleavings(t, c.Group("api"), book, book, oneSeatSold)
//
// [InProcess] runs both of those sweeps without nodes, on the database that a test already has:
//
//	explore.InProcess(t, openShop).Before(addShow).Interleavings(t, book, book, oneSeatSold)
//
// Run is called a search. Each of its trials follows a plan, whose steps are faults and actions. The other functions are
// called sweeps, because they try cases systematically. For details, see explore.md, plans.md, crashes.md, exchanges.md,
// interleavings.md and in-process.md in docs/reference.
package explore
