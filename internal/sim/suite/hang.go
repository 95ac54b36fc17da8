package suite

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim"
)

// This file makes a hang cheap. Among heartbeats it takes millions of turns to be sure of one. So a trial is stopped once it takes far
// longer than any that has passed, and only one further run goes on to the end. No verdict rests on the early stop.

// slowProof is the real time after which the user is told of a hang that is not yet certain.
const slowProof = 500 * time.Millisecond

// hangFactor is how many times the virtual time of a pass a trial has to take to be suspected of hanging.
const hangFactor = 10

// waitTimeout returns the virtual time at which a trial is stopped; 0 for never.
func (s *search) waitTimeout() time.Duration {
	usual := cmp.Or(s.longestPass, s.lengthAlone)
	if usual == 0 || s.rules.IsReplay || s.Debug {
		return 0
	}
	return hangFactor*usual + time.Second
}

// earlyHang returns the failure of a trial that has been stopped for that reason, or nil.
func (t *attempt) earlyHang() *trial.Failure {
	if t.Repeat == nil || t.Repeat.HangsAt == 0 {
		return nil
	}
	return t.hang()
}

// proveHang runs such a trial again, to its end and in a new process. The error is an infrastructure error, or context.Canceled.
func (s *search) proveHang(ctx context.Context, t *attempt) (*attempt, error) {
	early, spec := *t.earlyHang(), *t.Repeat
	spec.HangsAt, spec.MayRestore = 0, false
	name := fmt.Sprintf("%s of %s", early.Test, s.pkg.Path)
	text := fmt.Sprintf("%s probably hangs with %s: %s", name, s.seedWord(t.trialConfig), strings.TrimPrefix(early.Text, "the test hangs: "))
	isMet := slices.ContainsFunc(s.failures, func(f *Failure) bool { return f.How.IsHang() && f.Test == early.Test })
	slow := time.AfterFunc(slowProof, func() {
		if !isMet {
			s.Progress(text)
		}
	})
	whole, err := s.trySpec(ctx, t.trialConfig, spec)
	isTold := !slow.Stop() && !isMet
	switch proved := whole.hang(); {
	case proved == nil && isTold && err == nil:
		s.Progress(name + " does not hang after all")
	case proved != nil && slices.Equal(proved.Callers, early.Callers):
		whole.hangsAt = t.Repeat.HangsAt
	}
	return whole, err
}

// quickHang returns the virtual time from which the trials that explain a failure count as hung; 0 unless that saves much.
func (f *Failure) quickHang() time.Duration {
	if f.How.IsHang() && sim.IsCostlyHang(f.trial.Result) {
		return f.trial.hangsAt
	}
	return 0
}
