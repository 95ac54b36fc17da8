package cluster

import (
	"context"

	"github.com/distkit/dist/internal/core/legacy"
	"github.com/distkit/dist/internal/core/placement"
	"github.com/distkit/dist/internal/core/remote"
)

// Records returns the owners in the registry that are alive, and removes the files of dead owners. notes describe files that are
// foreign or unreadable. The error is about the directory.
func Records() (records []Record, notes []string, err error) { return remote.Records() }

// Dead returns the registry's files of owners that have exited without removing them.
func Dead() ([]string, error) { return remote.Dead() }

// ReadRecord reads the registry file of an owner that is known to be alive.
func ReadRecord(file string) (Record, error) { return remote.ReadRecord(file) }

// A Server leases a Keeper's clusters to other processes of the same user.
type Server struct {
	keeper *Keeper
	core   *remote.Server
}

// Listen enters a Keeper into the registry. From then on others can find it; Serve answers them.
func Listen(k *Keeper, o Options) (*Server, error) {
	s, err := remote.Listen(k.core, o)
	if err != nil {
		return nil, err
	}
	return &Server{k, s}, nil
}

// File returns the owner's file in the registry, which is the value of EnvOwner.
func (s *Server) File() string { return s.core.File() }

// Serve answers requests until ctx ends, or the options say that the owner exits, and then calls
// Close. reason says why; it is "" if ctx ended.
func (s *Server) Serve(ctx context.Context) (reason string, err error) {
	s.keeper.configured()
	return s.core.Serve(ctx), nil
}

// Close removes the server from the registry, stops all clusters, and disconnects all clients.
func (s *Server) Close() { s.core.Close() }

// A Client leases clusters from the Server of another process. It is safe for concurrent use, and implements Owner. Its leases
// end when it is closed, or when its process exits in any way.
type Client struct{ core *remote.Client }

// Dial connects to an owner. Its error is an *engine.Error.
func Dial(ctx context.Context, r Record) (*Client, error) {
	c, err := remote.Dial(ctx, r)
	if err != nil {
		return nil, err
	}
	return &Client{c}, nil
}

// Record returns what the registry says of the owner.
func (c *Client) Record() Record { return c.core.Record }

// Done returns a channel that is closed when the owner is gone, or the Client has been closed.
func (c *Client) Done() <-chan struct{} { return c.core.Done() }

// Close ends the connection, and with it all leases.
func (c *Client) Close() error { return c.core.Close() }

// Lease implements Owner.
func (c *Client) Lease(ctx context.Context, a Ask) (Lease, error) { return leaseFrom(ctx, c.core, &a) }

// Clusters describes the owner's clusters, by ID.
func (c *Client) Clusters(ctx context.Context) ([]Info, error) { return c.core.Clusters(ctx) }

// Down calls Keeper.Down on the owner. An open owner exits with its last cluster.
func (c *Client) Down(ctx context.Context, ids []string, force bool) ([]Ended, error) {
	return c.core.Down(ctx, ids, force)
}

// A Finder finds the owners on this machine. Its zero value finds the owners in the registry. It is safe for concurrent use.
type Finder struct {
	Run        string                 // the registry file of this run's owner; "" if there is none
	Root       func() (string, error) // see program.Options
	Containers *Containers            // to find out which images programs have; may be nil

	core remote.Finder
}

// Found says where to lease a cluster.
type Found struct {
	Owner  Owner    // nil: no owner has the cluster or would start it, so the caller has to start it
	Ask    Ask      // what to ask the Owner for
	Kind   string   // the owner's kind, as the registry stores it: "dist up" for distkit up
	Passed []string // why other clusters and owners are not used, a line for each
	Err    error    // why an open owner could not be asked, an *engine.Error; nil if all could
	Notes  []string // entries of the registry that do not belong there
}

// Find prefers a running cluster that fits in every respect, and then the owner of the run. The error
// is about a cluster that was requested by its ID, or about the build of a program.
func (f *Finder) Find(ctx context.Context, a Ask) (Found, error) {
	got, err := f.core.Find(ctx, legacy.Request(&a), f.Run, placement.Builder{Root: f.Root, Images: legacy.Images(f.Containers)})
	found := Found{Ask: a, Passed: got.Passed, Err: got.Err, Notes: got.Notes}
	if got.Owner != nil {
		found.Owner, found.Kind, found.Ask.Cluster = &Client{got.Owner}, got.Owner.Record.Kind, got.Cluster
	}
	return found, err
}

// Close ends all connections, and with them all leases.
func (f *Finder) Close() { f.core.Close() }
