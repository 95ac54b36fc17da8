package session

import (
	"errors"
	"path/filepath"
	"runtime/debug"
	"strings"

	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/manager"
)

// CheckBubble returns a diagnosis if the caller is inside a synctest bubble. Do not pass that diagnosis to Refuse: a recording
// starts goroutines, and they would belong to the bubble.
func (s *Session) CheckBubble(test string) error {
	err := manager.InBubble("get a cluster for " + test)
	if err != nil {
		s.shared.report.Refused(test, err)
	}
	return err
}

// Refuse records that a test gets no cluster. It returns the message for the test, and whether
// the test is skipped rather than failed.
func (s *Session) Refuse(c Caller, err error) (text string, skip bool) {
	test, o := c.Name, s.outletOf(c.Scope)
	o.recording.Refused(test, err)
	u, ok := errors.AsType[*manager.Unavailable](err)
	skip = ok && u.Skip()
	if skip {
		o.report.Skipped(test, u)
	} else {
		o.report.Refused(test, err)
	}
	if text = o.told.text(test, skip, err); skip {
		return text, true
	}
	if o.recording.IsShared() && text == err.Error() { // a message that only refers to an earlier diagnosis need not repeat the note
		text += "\n" + o.recording.Note()
	}
	return text, false
}

// misuse returns the diagnosis of an incorrect call, as an error.
func (c Caller) misuse(code diagnostics.Code, f diagnostics.Failure) error {
	f.Phase, f.Code, f.Pos = diagnostics.PhaseBootstrap, code, c.At
	if f.Op == "" {
		f.Op = "get a cluster for " + c.Name
	}
	if f.Name == "" {
		f.Name = c.Name
	}
	if code == diagnostics.BootstrapMissing || code == diagnostics.BootstrapStale {
		builtFrom(&f)
	}
	return diagnostics.Diagnose(f)
}

// builtFrom adds to f the facts of the test binary's build that distgen and go generate do not know: its build tags, or that its
// files were named one by one.
func builtFrom(f *diagnostics.Failure) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return
	}
	f.Tags = goflags.Recorded("-tags")
	if f.Code == diagnostics.BootstrapMissing && strings.HasPrefix(info.Path, "command-line-arguments") {
		f.Path, _, _ = strings.Cut(filepath.Base(f.Pos), ":")
	}
}
