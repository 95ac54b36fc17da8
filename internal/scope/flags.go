package scope

// Flags say of each name whether something has held at least once. The zero Flags is ready.
type Flags map[string]bool

// Add records one observation.
func (f *Flags) Add(name string, held bool) {
	if *f == nil {
		*f = make(Flags)
	}
	(*f)[name] = (*f)[name] || held
}
