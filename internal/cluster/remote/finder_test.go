package remote

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/config"
)

// TestChoose has a row for every reason to lease a running cluster, or not to.
func TestChoose(t *testing.T) {
	now := time.Now()
	request := lease.Request{Groups: []lease.Group{{Program: &config.Program{Name: "kv", Args: []string{"-v"}, Ports: []string{"main"}}, Nodes: 3}}}
	exclusive := lease.Holder{Who: "TestX"}
	shared := lease.Holder{Who: "TestS", Shared: true}
	up := func(id string, change func(*pool.Offer)) pool.Offer {
		o := pool.Offer{Info: lease.Info{ID: id, Program: "kv", Build: "b1", Started: now}, Shape: request.Shape(), Env: request.Environment(os.Environ())}
		if change != nil {
			change(&o)
		}
		return o
	}
	shape := func(f func(*lease.Request)) lease.Shape {
		r := request
		p := *request.Groups[0].Program
		r.Groups = []lease.Group{{Program: &p, Nodes: 3}}
		f(&r)
		return r.Shape()
	}
	tests := []struct {
		name    string
		request func(*lease.Request)
		offers  []pool.Offer
		build   string
		want    string // id
		unfit   []misfit
	}{
		{name: "nothing is up"},
		{name: "fits, for all one knows", offers: []pool.Offer{up("kv-1", nil)}, want: "kv-1"},
		{name: "fits", offers: []pool.Offer{up("kv-1", nil)}, build: "b1", want: "kv-1"},
		{name: "another build", offers: []pool.Offer{up("kv-1", nil)}, build: "b2", unfit: []misfit{{"kv-1", "another build of the program"}}},
		{name: "too small", request: func(r *lease.Request) { r.Groups[0].Nodes = 5 }, offers: []pool.Offer{up("kv-1", nil)}, build: "b1", unfit: []misfit{{"kv-1", "too small: 3 nodes, 5 asked for"}}},
		{name: "too large", request: func(r *lease.Request) { r.Groups[0].Nodes = 1 }, offers: []pool.Offer{up("kv-1", nil)}, build: "b1", unfit: []misfit{{"kv-1", "too large: 3 nodes, 1 asked for"}}},
		{name: "other arguments", offers: []pool.Offer{up("kv-1", func(o *pool.Offer) { o.Shape = shape(func(r *lease.Request) { r.Groups[0].Program.Args = nil }) })}, build: "b1", unfit: []misfit{{"kv-1", "started from another configuration: args"}}},
		{name: "other network and ports", offers: []pool.Offer{up("kv-1", func(o *pool.Offer) {
			o.Shape = shape(func(r *lease.Request) { r.Groups[0].Program.Ports, r.Network.Addresses = []string{"x"}, "ports" })
		})}, unfit: []misfit{{"kv-1", "started from another configuration: network.addresses, ports"}}},
		{name: "a shape without settings", offers: []pool.Offer{up("kv-1", func(o *pool.Offer) { o.Shape.Settings = nil })}, unfit: []misfit{{"kv-1", "started from another configuration: after, args, command, env, files, init, name, network.addresses, network.range, package, ports, ready, reset, stop, texts, user"}}},
		{name: "too small and another build", request: func(r *lease.Request) { r.Groups[0].Nodes = 4 }, offers: []pool.Offer{up("kv-1", nil)}, build: "b2", unfit: []misfit{{"kv-1", "too small: 3 nodes, 4 asked for; another build of the program"}}},
		{name: "another program", offers: []pool.Offer{up("db-1", func(o *pool.Offer) { o.Info.Program = "db" })}},
		{name: "two of which one fits", offers: []pool.Offer{up("kv-1", func(o *pool.Offer) { o.Shape.Sizes = map[string]int{"": 2} }), up("kv-2", nil)}, want: "kv-2", unfit: []misfit{{"kv-1", "too small: 2 nodes, 3 asked for"}}},
		{name: "the free one", offers: []pool.Offer{up("kv-1", func(o *pool.Offer) { o.Info.Leases = []lease.Holder{exclusive} }), up("kv-2", nil)}, want: "kv-2"},
		{name: "the shorter queue", offers: []pool.Offer{
			up("kv-1", func(o *pool.Offer) { o.Info.Leases, o.Info.Waiting = []lease.Holder{exclusive}, []string{"TestY"} }),
			up("kv-2", func(o *pool.Offer) { o.Info.Leases = []lease.Holder{exclusive} }),
		}, want: "kv-2"},
		{name: "shared with others", request: func(r *lease.Request) { r.Shared = true }, offers: []pool.Offer{
			up("kv-1", func(o *pool.Offer) { o.Info.Leases = []lease.Holder{exclusive} }),
			up("kv-2", func(o *pool.Offer) { o.Info.Leases = []lease.Holder{shared, shared} }),
		}, want: "kv-2"},
		{name: "alone, where others share", offers: []pool.Offer{
			up("kv-1", func(o *pool.Offer) { o.Info.Leases = []lease.Holder{exclusive} }),
			up("kv-2", func(o *pool.Offer) { o.Info.Leases = []lease.Holder{shared, shared} }),
		}, want: "kv-1"},
		{name: "the older one", offers: []pool.Offer{up("kv-1", nil), up("kv-2", func(o *pool.Offer) { o.Info.Started = now.Add(-time.Hour) })}, want: "kv-2"},
		{name: "the first by name", offers: []pool.Offer{up("kv-2", nil), up("kv-1", nil)}, want: "kv-1"},
		{name: "one in particular", request: func(r *lease.Request) { r.Cluster = "kv-2" }, offers: []pool.Offer{up("kv-1", nil), up("kv-2", nil)}, want: "kv-2"},
		{name: "one in particular that is not up", request: func(r *lease.Request) { r.Cluster = "kv-3" }, offers: []pool.Offer{up("kv-1", nil)}},
		{name: "one in particular that does not fit", request: func(r *lease.Request) { r.Cluster = "kv-1" }, offers: []pool.Offer{up("kv-1", nil), up("kv-2", nil)}, build: "b2", unfit: []misfit{{"kv-1", "another build of the program"}}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := request
			r.Groups = slices.Clone(request.Groups)
			if tt.request != nil {
				tt.request(&r)
			}
			best, unfit := choose(&r, tt.offers, tt.build)
			got := ""
			if best >= 0 {
				got = tt.offers[best].Info.ID
			}
			if got != tt.want {
				t.Errorf("%q is chosen, want %q", got, tt.want)
			}
			if diff := cmp.Diff(tt.unfit, unfit, cmp.AllowUnexported(misfit{})); diff != "" {
				t.Errorf("misfits (-want +got):\n%s", diff)
			}
		})
	}
}
