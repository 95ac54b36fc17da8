package scope

import (
	"maps"
	"slices"
)

// Flags say of each name whether something has held at least once. The zero Flags is ready.
type Flags map[string]bool

// Add records one observation.
func (f *Flags) Add(name string, held bool) {
	if *f == nil {
		*f = make(Flags)
	}
	(*f)[name] = (*f)[name] || held
}

// Merge adds the observations of other.
func (f *Flags) Merge(other Flags) {
	for name, held := range other {
		f.Add(name, held)
	}
}

// Never returns the names for which it has never held, in order.
func (f Flags) Never() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(name string) bool { return f[name] })
}
