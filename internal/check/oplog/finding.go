package oplog

// An Anomaly is a violation that a checker has found in a Log, with its proof.
type Anomaly struct {
	Name    string `json:"name"`    // the customary name: "G-single", "lost write", "not linearizable"
	Summary string `json:"summary"` // what it means here, in one line
	Count   int    `json:"count"`   // how many of its kind were found, this one included

	// Ops are the few operations that prove it, as indexes into Log.Ops. Why[i], if there is one and
	// it is not "", says in one line why Ops[i] precedes the next one. In a cycle, Why has as many
	// elements as Ops, and the last one leads back to the first operation.
	Ops []int    `json:"ops"`
	Why []string `json:"why,omitempty"`
}
