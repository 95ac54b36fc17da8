package cluster

// Running describes where each call is that has not returned.
//
// Deprecated: Use [Dump.Stuck].
func (d *Dump) Running() []string {
	var calls []string
	for _, s := range d.Stuck() {
		if !s.Lock {
			calls = append(calls, s.String())
		}
	}
	return calls
}
