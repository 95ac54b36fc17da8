// Package events keeps what a run of distributed tests did, as it happens: one
// JSON object a line, in a file that is there also when the test process is
// killed. docs/reference/events.md has the schema.
//
// An [Event] goes to [Recorder.Add] and is one write to the file (layout.go says
// where in it). [Read] reads such a file, also one that is being written or was
// cut. The package is a leaf.
package events
