package sched

// A Labeler knows the labels of goroutines. A label is the number of the client's operation that a goroutine works for, or 0.
type Labeler interface {
	// Label returns the label of the calling goroutine.
	Label() uint32
	// NoteRead says that the calling goroutine has read from the network what a goroutine with a label has written.
	NoteRead(label uint32, isReply bool)
}

// LabelOrZero returns the label of an effect, which may be nil.
func (e *Effect) LabelOrZero() uint32 {
	if e == nil {
		return 0
	}
	return e.Label
}
