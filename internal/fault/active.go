package fault

// Active describes the faults that are active, the oldest first. Unlike [Injector.Applied] it counts no hits, so it does not wait
// for any node.
func Active(in *Injector) (texts []string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, r := range in.order {
		if r.Op.Lasts() && r.ended.IsZero() {
			texts = append(texts, r.Text)
		}
	}
	return texts
}

// HasTouched reports whether an op of a layer has ever been applied.
func HasTouched(in *Injector, layer Layer) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, r := range in.order {
		if k := Lookup(r.Op.Kind); k != nil && k.Layer == layer {
			return true
		}
	}
	return false
}
