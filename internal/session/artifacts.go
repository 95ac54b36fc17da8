package session

import (
	"github.com/distkit/dist/internal/recording"
	"github.com/distkit/dist/internal/tenant"
	"github.com/distkit/dist/internal/trial"
	"github.com/distkit/dist/runtime/artifacts"
)

// Recording returns the recording of a test: the session's, or a trial's own. It is nil if nothing is recorded.
func (s *Session) Recording(test string) *recording.Recording {
	if trial.Named(test) == nil {
		return s.recording
	}
	r, _ := s.trials.recordings.Load(test)
	own, _ := r.(*recording.Recording)
	return own
}

// recordingOf returns the recording, or nil if the test's configuration keeps nothing.
func (s *Session) recordingOf(h *tenant.Tenant) *recording.Recording {
	if h.Config.Artifacts.Keep == "never" {
		return nil
	}
	return s.Recording(h.Test())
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
