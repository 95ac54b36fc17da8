package remote

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/runtime/diagnostics"
)

// surveyTimeout is how long an owner may take to list its clusters.
const surveyTimeout = 2 * time.Second

// A Finder finds the owner to lease a cluster from, and keeps the connections. The zero value is
// ready, and it is safe for concurrent use.
type Finder struct {
	mu      sync.Mutex
	clients map[string]*Client // by registry file
}

// Found says where to lease a cluster.
type Found struct {
	Owner   *Client  // nil: no owner has the cluster or would start it, so the caller must start it
	Cluster string   // the ID of a running cluster that fits; "" if Owner has to start one
	Warning string   // how the environment of that cluster differs, if the request allows no other cluster
	Passed  []string // why other clusters and owners are not used, a line for each
	Err     error    // why an open owner could not be asked, an *engine.Error; nil if all could
	Notes   []string // describes invalid entries in the registry
}

// Find prefers a running cluster that fits in every respect, and then the owner of this run, whose
// registry file is run; "" if there is none. The error is about a cluster that was requested by
// its ID, or about the build of a program.
func (f *Finder) Find(ctx context.Context, r *lease.Request, run string, b placement.Builder) (found Found, err error) {
	owners, offers := f.survey(ctx, &found)
	best, unfit := choose(r, offers, "")
	if best >= 0 { // only the build shows whether the cluster runs the same programs
		built, err := b.BuildAll(ctx, r)
		if err != nil {
			return found, err
		}
		best, unfit = choose(r, offers, lease.BuildID(built))
	}
	for _, u := range unfit {
		found.Passed = append(found.Passed, "cluster "+u.cluster+" is up and is not used: "+u.reason)
	}
	switch {
	case best >= 0:
		found.Owner, found.Cluster = owners[best], offers[best].Info.ID
		found.Warning = envMismatch(r, &offers[best])
	case r.Cluster != "" && unfit == nil:
		return found, clustererr.Gone("lease cluster "+r.Cluster, r.Cluster, nil)
	case r.Cluster != "":
		return found, clustererr.Unfit(r.Cluster, unfit[0].reason)
	case run != "":
		record, err := Registry.Read(run)
		if err == nil {
			found.Owner, err = f.dial(ctx, record)
		}
		if err != nil {
			found.Passed = append(found.Passed, fmt.Sprintf("the owner of this run's clusters cannot be asked: %v", err))
		}
	}
	return found, nil
}

// survey asks all open owners for their clusters, at once. It returns the owner of each offer, too.
func (f *Finder) survey(ctx context.Context, found *Found) (owners []*Client, offers []pool.Offer) {
	records, notes, err := Registry.Records()
	if found.Notes = notes; err != nil {
		found.Notes = append(notes, fmt.Sprintf("the registry of clusters cannot be read: %v", err))
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, r := range slices.DeleteFunc(records, func(r Record) bool { return !r.Open }) {
		wg.Go(func() {
			var has []pool.Offer
			c, err := f.dial(ctx, r)
			if err == nil {
				has, err = c.offers(ctx)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				err = clustererr.Wrap(err, diagnostics.Failure{Phase: diagnostics.PhasePrepare, Code: diagnostics.ClusterGone, Op: talkTo(r)})
				found.Passed, found.Err = append(found.Passed, fmt.Sprintf("the clusters of %s are not used: %v", r.name(), err)), err
			}
			for _, o := range has {
				owners, offers = append(owners, c), append(offers, o)
			}
		})
	}
	wg.Wait()
	slices.Sort(found.Passed)
	return owners, offers
}

// dial returns the connection to an owner, which it opens if necessary.
func (f *Finder) dial(ctx context.Context, r Record) (*Client, error) {
	if c := f.connected(r, nil); c != nil {
		return c, nil
	}
	dialed, err := Dial(ctx, r)
	if err != nil {
		return nil, err
	}
	c := f.connected(r, dialed)
	if c != dialed { // another goroutine was faster
		dialed.Close()
	}
	return c, nil
}

// connected returns the live connection to an owner. If there is none, it keeps and returns fallback.
func (f *Finder) connected(r Record, fallback *Client) *Client {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.clients[r.File]; c != nil {
		select {
		case <-c.Done():
		default:
			return c
		}
	}
	if fallback != nil {
		if f.clients == nil {
			f.clients = make(map[string]*Client)
		}
		f.clients[r.File] = fallback
	}
	return fallback
}

// Close ends all connections, and with them all leases.
func (f *Finder) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.clients {
		c.Close()
	}
	f.clients = nil
}

// A misfit is a running cluster of the requested programs that does not match the request.
type misfit struct{ cluster, reason string }

// choose returns the index of the offer to lease, or -1, and the misfits by ID. build is the BuildID
// of the requested programs, or "" if that is not known yet.
func choose(r *lease.Request, offers []pool.Offer, build string) (best int, unfit []misfit) {
	best = -1
	for i, o := range offers {
		if r.Cluster != "" && o.Info.ID != r.Cluster || r.Cluster == "" && o.Info.Program != r.Programs() {
			continue
		}
		reason := r.Mismatch(o.Shape, o.Info.Build, build)
		if mayStartAnother := !r.Manual && r.Cluster == ""; mayStartAnother && reason == "" {
			reason = envMismatch(r, &o)
		}
		if reason != "" {
			unfit = append(unfit, misfit{o.Info.ID, reason})
		} else if best < 0 || isBetter(r, &o, &offers[best]) {
			best = i
		}
	}
	slices.SortFunc(unfit, func(a, b misfit) int { return strings.Compare(a.cluster, b.cluster) })
	return best, unfit
}

// envMismatch says how the environment of an offer differs from that of a request; "" if it does not.
func envMismatch(r *lease.Request, o *pool.Offer) string {
	env := r.Env
	if env == nil { // as in Client.Acquire
		env = os.Environ()
	}
	return r.Environment(env).Mismatch(o.Env)
}

// isBetter reports whether r should lease a rather than b. The right environment is worth a longer wait.
func isBetter(r *lease.Request, a, b *pool.Offer) bool {
	aMatches := envMismatch(r, a) == ""
	bMatches := envMismatch(r, b) == ""
	if aMatches != bMatches {
		return aMatches
	}
	return compare(r, &a.Info, &b.Info) < 0
}

// compare orders clusters by how many leases have to end before r gets them, and then by age.
func compare(r *lease.Request, a, b *lease.Info) int {
	ahead := func(info *lease.Info) int {
		n := len(info.Waiting)
		for _, l := range info.Leases {
			if !r.Shared || !l.Shared {
				n++
			}
		}
		return n
	}
	return cmp.Or(cmp.Compare(ahead(a), ahead(b)), a.Started.Compare(b.Started), strings.Compare(a.ID, b.ID))
}
