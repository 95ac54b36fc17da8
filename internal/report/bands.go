package report

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/fault"
)

// A band is the interval for which a fault lasted, as the timeline draws it. Cuts have no bands:
// they overlap, so the page draws them from the full network state in each event.
type band struct {
	Kind  fault.Band    `json:"kind"`
	Lanes []int         `json:"lanes"`
	To    time.Duration `json:"to,omitempty"` // 0: until the lease or the recording ends
}

// roleBand is the style of the time for which a node held a role.
const roleBand fault.Band = "role"

// A pageFault is what the page shows of a fault besides the fields of its event.
type pageFault struct {
	Text   string `json:"text"`
	Repair bool   `json:"repair,omitempty"`
	Hits   string `json:"hits,omitempty"`
	Band   *band  `json:"band,omitempty"`
}

// faultsOf describes the faults and the roles of a run, by the indexes of their events.
func faultsOf(all []Event, lanes map[Lane]int) map[int]*pageFault {
	type lasting struct {
		*pageFault
		op fault.Op
	}
	faults := make(map[int]*pageFault)
	active := make(map[string][]lasting) // by cluster
	roles := make(map[[2]string]*band)   // of the holders, by cluster and role
	for i := range all {
		e := &all[i]
		end := func(ends func(fault.Op) bool) {
			for _, f := range active[e.Cluster] {
				if f.Band != nil && f.Band.To == 0 && ends(f.op) {
					f.Band.To = e.End()
				}
			}
		}
		switch e.Kind {
		case events.Role:
			if before := roles[[2]string{e.Cluster, e.What}]; before != nil && before.To == 0 {
				before.To = e.At
			}
			held := &band{Kind: roleBand, Lanes: []int{lanes[Lane{e.Cluster, e.Node}]}}
			faults[i], roles[[2]string{e.Cluster, e.What}] = &pageFault{Text: e.What, Band: held}, held
		case events.Exit:
			for _, held := range roles {
				if held.To == 0 && held.Lanes[0] == lanes[Lane{e.Cluster, e.Node}] {
					held.To = e.At
				}
			}
			end(func(op fault.Op) bool {
				return fault.Lookup(op.Kind).Layer == fault.Process && slices.Contains(op.Nodes, e.Node)
			})
		case events.FaultDone:
			faults[i] = &pageFault{Text: Describe(e), Repair: !isFiring(e), Hits: hitsOf(e)}
			end(func(op fault.Op) bool { return op.ID == int(e.ID) })
			if at := slices.IndexFunc(active[e.Cluster], func(f lasting) bool { return f.op.ID == int(e.ID) }); at >= 0 {
				active[e.Cluster][at].Hits = hitsOf(e)
				active[e.Cluster] = slices.Delete(active[e.Cluster], at, at+1)
			}
		case events.Fault:
			var op fault.Op
			if json.Unmarshal(e.Op, &op) != nil {
				op = releasedOp(e)
			}
			f := &pageFault{Text: Describe(e), Repair: op.IsRepair() || op.Kind == fault.Restart || op.Kind == fault.RestartAs, Hits: hitsOf(e)}
			faults[i] = f
			if grade(e) != fine {
				continue
			}
			if e.ID == 0 {
				end(func(earlier fault.Op) bool { return releasedEnds(op, earlier) })
			}
			if !op.Lasts() {
				continue
			}
			active[e.Cluster] = append(active[e.Cluster], lasting{f, op})
			if kind := fault.Lookup(op.Kind).Band; kind != fault.BandCut {
				f.Band = &band{Kind: kind, Lanes: []int{}}
				for _, name := range op.Named() {
					if lane, ok := lanes[Lane{e.Cluster, name}]; ok {
						f.Band.Lanes = append(f.Band.Lanes, lane)
					}
				}
			}
		}
	}
	return faults
}

// isFiring reports whether the end of a fault is a crash, because a trigger has fired.
func isFiring(e *Event) bool {
	return e.Kind == events.FaultDone && (e.What == fault.KillAt || e.What == fault.PowerOffAt) && e.Hits != nil && *e.Hits > 0
}

// isLoss reports whether an event is a power failure that lost data. A triggered power failure
// always counts, because its hits do not say whether it lost data.
func isLoss(e *Event) bool {
	return e.What == fault.PowerOffAt && isFiring(e) || e.Kind == events.Fault && e.What == fault.PowerOff && e.Hits != nil && *e.Hits > 0
}

// hitsOf describes a fault's hits: "file operations failed: 3". It returns "" if the event has no
// count.
func hitsOf(e *Event) string {
	switch k := fault.Lookup(e.What); {
	case e.Hits == nil:
		return ""
	case *e.Hits < 0:
		return "hits not counted"
	case k == nil:
		return fmt.Sprintf("hits: %d", *e.Hits)
	default:
		return fmt.Sprintf("%s: %d", k.Hits, *e.Hits)
	}
}
