// Package faultplan describes one trial of explore.Run as data: what the test chose, and which
// faults it had when. It draws plans, simplifies them, and reads and writes their files. It starts
// no process and injects no fault.
package faultplan

// A Plan is everything about a trial that is not left to the scheduling of real processes.
type Plan struct {
	Seed    uint64   // of the clients and of the faults' own chance
	Choices []Choice // one for each call of explore.Choose, in order
	Nodes   []string // that the steps were drawn for; nil if that is not known
	Steps   []Step
}

// A Choice is the result of one call of explore.Choose.
type Choice struct {
	Index int    `json:"index"`          // among the call's values, from 0
	Value string `json:"value"`          // that value as text: it tells the reader, and shows when the test has changed
	Code  string `json:"code,omitempty"` // the source line of the call, by which the choice finds it again
}
