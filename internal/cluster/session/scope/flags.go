package scope

// Flags records, for each name, whether a condition has held at least once. The zero Flags is ready for use.
type Flags map[string]bool

// Add records one observation.
func (f *Flags) Add(name string, held bool) {
	if *f == nil {
		*f = make(Flags)
	}
	(*f)[name] = (*f)[name] || held
}
