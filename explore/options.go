package explore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/evidence"
)

// An Option changes what [T.Faults], [Exchanges], [Interleavings] or [DiskErrors] does. An invalid option fails the test.
type Option func(*options)

type options struct {
	started     func(context.Context, *dist.Node) error
	roles       []*role
	actions     map[string]action
	only        []string
	also        []string
	without     []string
	lease       time.Duration
	allowErrors bool
	before      func(context.Context, *dist.Node, string) error
	except      []string
	err         error
}

// The functions that take options, as errors name them.
const (
	forFaults        = "Faults"
	forExchanges     = "Exchanges"
	forInterleavings = "Interleavings"
	forDiskErrors    = "DiskErrors"
)

// collect applies the options that were passed to one of those functions. The result's err says whether any is invalid, or
// is meant for another function.
func collect(function string, opts []Option) (o options) {
	for _, opt := range opts {
		if opt == nil {
			return options{err: errors.New("an option is nil")}
		}
		opt(&o)
	}
	for _, option := range []struct {
		name      string
		given     bool
		functions []string
	}{
		{"Only", o.only != nil, []string{forFaults, forExchanges, forDiskErrors}},
		{"Without", o.without != nil, []string{forFaults, forExchanges, forDiskErrors}},
		{"Started", o.started != nil, []string{forFaults, forExchanges}},
		{"Lease", o.lease != 0, []string{forFaults, forExchanges, forInterleavings}},
		{"Role", o.roles != nil, []string{forFaults}},
		{"Action", o.actions != nil, []string{forFaults}},
		{"Also", o.also != nil, []string{forFaults}},
		{"AllowErrors", o.allowErrors, []string{forExchanges}},
		{"Before", o.before != nil, []string{forExchanges, forInterleavings}},
		{"Except", o.except != nil, []string{forExchanges, forInterleavings}},
	} {
		if option.given && !slices.Contains(option.functions, function) {
			return options{err: fmt.Errorf("the option %s is for %s: remove it", option.name, strings.Join(option.functions, " and "))}
		}
	}
	return o
}

// selectWays returns those of a sweep's ways that Only and Without allow. noun names a way in the error.
func selectWays[W ~string](all []W, o options, noun string) ([]W, error) {
	for _, name := range slices.Concat(o.only, o.without) {
		if !slices.Contains(all, W(name)) {
			return nil, fmt.Errorf("unknown %s %q: use one of %v", noun, name, all)
		}
	}
	ways := slices.DeleteFunc(slices.Clone(all), func(w W) bool {
		return o.only != nil && !slices.Contains(o.only, string(w)) || slices.Contains(o.without, string(w))
	})
	if len(ways) == 0 {
		return nil, fmt.Errorf("Without leaves no %s, so the sweep would test nothing: pass fewer", noun)
	}
	return ways, nil
}

// evidenceOfWays returns an item for each of a sweep's ways that Only names. applies reports whether the sweep has found a target for a
// way, and nowhere says why not.
func evidenceOfWays[W ~string](o options, applies func(W) bool, nowhere string) (items evidence.List) {
	for _, name := range o.only {
		items = append(items, evidence.Hit.Item(name, applies(W(name)), evidence.Always, nowhere))
	}
	return items
}
