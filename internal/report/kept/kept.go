// Package kept finds the recorded runs of test binaries, and is meant for dist's own commands, not
// for tests.
package kept

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/report"
)

// A Run is one run of a test binary.
type Run struct {
	Dir     string
	Events  string // the path of the events file
	Package string // "" if it is not known

	written time.Time // when the events were last written
	within  string    // identifies the distkit test or go test command that the run belongs to; "" if unknown
	start   time.Time // zero if it is not known
}

// Runs returns the runs below an artifact directory that have events, most recent first. It sorts
// by the time at which the events were written, because pages and other files may be added later.
func Runs(base string) ([]*Run, error) {
	all, err := artifacts.Runs(base)
	if err != nil {
		return nil, err
	}
	var runs []*Run
	for _, a := range all {
		if a.Events == "" {
			continue
		}
		f, err := os.Open(a.Events)
		if err != nil {
			continue // it is being removed
		}
		r := &Run{Dir: a.Dir, Events: a.Events}
		if info, err := f.Stat(); err == nil {
			r.written = info.ModTime()
		}
		if h, err := report.ReadHeader(f); err == nil {
			r.Package, r.within = h.Package, h.Within
			r.start, _ = time.Parse(time.RFC3339, h.Start)
		}
		f.Close()
		runs = append(runs, r)
	}
	slices.SortFunc(runs, func(a, b *Run) int {
		return cmp.Or(b.written.Compare(a.written), strings.Compare(b.Dir, a.Dir))
	})
	return runs, nil
}

// Together returns the runs that belong to the same distkit test or go test command as r, oldest
// first. Process IDs are reused, so runs that started 12 hours or more apart do not count.
func (r *Run) Together(runs []*Run) (others []*Run) {
	const most = 12 * time.Hour
	for _, o := range runs {
		if o != r && r.within != "" && o.within == r.within && o.start.Sub(r.start).Abs() < most {
			others = append(others, o)
		}
	}
	slices.Reverse(others)
	return others
}
