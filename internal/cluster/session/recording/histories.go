package recording

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/fault"
)

// leases is set in each scope whose cluster is being recorded.
var leases scope.Key[*Lease]

// A Lease is a test's part of a recording, for packages that have the test but not the session.
type Lease struct {
	r      *Recording
	tenant *tenant.Tenant

	mu    sync.Mutex
	saves []func() (string, error)
	zero  time.Time // when its first history began
}

// Began registers a test's lease for LeaseOf, until Ended.
func (r *Recording) Began(h *tenant.Tenant) {
	if r != nil {
		leases.Set(h.Scope, &Lease{r: r, tenant: h})
	}
}

// LeaseOf returns the lease of a test or of a parent; nil if there is none, or if it is not being recorded.
func LeaseOf(s *scope.Scope) *Lease { return leases.Inherited(s) }

// Faults returns the injector of the lease's cluster.
func (l *Lease) Faults() *fault.Injector { return l.tenant.Faults() }

// Record adds an event of the test and its cluster. at is when the event began.
func (l *Lease) Record(at time.Time, e events.Event) {
	e.At, e.Test, e.Cluster = l.r.events.Since(at), l.tenant.Test(), l.tenant.ID
	l.r.events.Add(e)
}

// Clock returns a moment as the report shows it: see [events.Zero].
func (l *Lease) Clock(at time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return at.Sub(cmp.Or(l.zero, l.tenant.Began))
}

// NameAddresses puts the names of nodes in the place of their addresses. A nil Lease changes nothing.
func (l *Lease) NameAddresses(text string) string {
	if l == nil {
		return text
	}
	return l.r.events.NameAddresses(text)
}

// Mkdir creates a directory among the artifacts. Its name is the test's, a suffix and a number.
func (l *Lease) Mkdir(suffix string) (string, error) {
	if _, err := l.r.open(); err != nil {
		return "", err
	}
	// The store chooses a name that is safe and free.
	name, err := l.r.store.Write(l.tenant.Test()+suffix, nil)
	if err == nil {
		err = os.Remove(name)
	}
	if err == nil {
		err = os.Mkdir(name, 0o700)
	}
	return name, err
}

// A History is the contents of a history's file.
type History struct {
	Data    []byte
	Ext     string // ".jsonl"
	Verdict string // "" if it was not checked

	Anomaly *events.Event // nil if the history has no anomaly; its time counts from the start of the history
}

// Add arranges for a history to be saved if the test's artifacts are kept. That is known only after the test's cleanups, since a
// crash may be found last. Calling save saves the history at once instead, and returns its file. encode is called at most once,
// from any goroutine.
func (l *Lease) Add(workload string, began time.Time, encode func() History) (save func() (string, error)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.zero.IsZero() {
		l.zero = began
	}
	name := l.tenant.Test() + ".history"
	if n := len(l.saves); n > 0 {
		name += "-" + strconv.Itoa(n+1)
	}
	save = sync.OnceValues(func() (string, error) {
		if _, err := l.r.open(); err != nil {
			return "", err
		}
		h := encode()
		file, err := l.r.store.Write(name+h.Ext, h.Data)
		if err == nil {
			l.r.events.Add(events.Event{
				Kind: events.History, At: l.r.events.Since(began), Test: l.tenant.Test(), File: filepath.Base(file), What: workload, Outcome: h.Verdict,
			})
			if h.Anomaly != nil {
				e := *h.Anomaly
				e.At, e.Test, e.File = e.At+l.r.events.Since(began), l.tenant.Test(), filepath.Base(file)
				l.r.events.Add(e)
			}
		}
		return file, err
	})
	l.saves = append(l.saves, save)
	return save
}

func saveHistories(h *tenant.Tenant) {
	l := leases.Get(h.Scope)
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, save := range l.saves {
		if _, err := save(); err != nil {
			l.r.Print(h.Test(), "dist: a history was not saved: "+err.Error())
		}
	}
}
