package program

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/engine"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/sys/stamp"
	"github.com/distkit/dist/runtime/diagnostics"
)

// withCopies returns x with the sources of the program's copy among its inputs, and with their fingerprint. If the sources cannot
// all be listed, the result has the ones that are known.
func withCopies(x Executable, p *config.Program) (*Executable, error) {
	entries, err := nodefiles.List(p.Copy)
	x.Inputs = slices.Concat(x.Inputs, slices.Sorted(maps.Values(p.Copy)))
	h := sha256.New()
	for _, e := range entries {
		x.Inputs = append(x.Inputs, e.Source) // a directory changes when a file is added to it
		fmt.Fprintf(h, "%q %v %q\n", e.Name, e.Mode, e.Link)
		if e.Mode.IsRegular() {
			s := stamp.Of(e.Source)
			fmt.Fprintln(h, s.Size, s.Time.UnixNano(), s.Changed.UnixNano())
		}
	}
	x.Copied = fmt.Sprintf("%x", h.Sum(nil)[:8])
	if err != nil {
		return &x, &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhaseConfig, Code: diagnostics.ConfigInvalid, Op: "list the sources of program." + p.Name + ".copy", Name: p.Name, Err: err,
		}}
	}
	return &x, nil
}
