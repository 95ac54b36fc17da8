package session

import (
	"github.com/distkit/dist/internal/recording"
	"github.com/distkit/dist/internal/session/tenant"
	"github.com/distkit/dist/internal/trial"
	"github.com/distkit/dist/runtime/artifacts"
)

// Recording returns a trial's own recording, or the session's if t is nil. It is nil if nothing is recorded.
func (s *Session) Recording(t *trial.Trial) *recording.Recording {
	if t == nil {
		return s.recording
	}
	own, _ := t.Recording().(*recording.Recording)
	return own
}

// recordingOf returns the recording, or nil if the test's configuration keeps nothing.
func (s *Session) recordingOf(h *tenant.Tenant) *recording.Recording {
	if h.Config.Artifacts.Keep == "never" {
		return nil
	}
	return s.Recording(h.Trial)
}

// keep writes a file for people to read, if the configuration lets it, and
// returns a line that says where it is, or why it is not.
func (s *Session) keep(name, keep string, data []byte) string {
	if keep == "never" {
		return `    not kept: keep = "never" in [artifacts]`
	}
	file, err := s.artifacts.Write(name, data)
	if err != nil {
		return "    " + err.Error()
	}
	return "    all goroutines: " + file
}

// place has artifacts go where the configuration says.
func (s *Session) place(dir string) {
	base, err := artifacts.Base(dir)
	if err != nil {
		s.artifacts.Nowhere(err)
		return
	}
	s.artifacts.Of(base, s.plans.Package())
}
