//go:build linux && (amd64 || arm64)

package netstack

import "github.com/distkit/dist/internal/sim/kernel/sched"

// This file carries the label of a writer to the reader of its bytes: see sched.Labeler.

// A labeled is a part of a socket's input that has one writer.
type labeled struct {
	size  int
	label uint32
}

// labelInput follows the arrival of a part of a write, whose effect may be nil.
func (s *Socket) labelInput(size int, write *sched.Effect) {
	if s.host.net.queue.Labeler != nil && s.IsInternet() {
		s.labels = append(s.labels, labeled{size, write.LabelOrZero()})
	}
}

// passLabel follows a read. Bytes with different labels have none together, because nothing shows which the reader acts on.
func (s *Socket) passLabel(size int) {
	if len(s.labels) == 0 || size == 0 {
		return
	}
	label := s.labels[0].label
	for size > 0 && len(s.labels) > 0 {
		first := &s.labels[0]
		if first.label != label {
			label = 0
		}
		n := min(size, first.size)
		size -= n
		if first.size -= n; first.size == 0 {
			s.labels = s.labels[1:]
		}
	}
	s.host.net.queue.Labeler.NoteRead(label, !s.IsServer())
}
