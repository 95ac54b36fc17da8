package sim

import (
	"bytes"
	"context"
	"fmt"

	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file checks that a trial repeats.

// compare runs a job again. It returns "" if the second run is like the first, and otherwise how they differ.
//
// If the first has artifacts, the second follows the operations of clients for them, so that no other trial pays for that.
func (s *Simulator) compare(ctx context.Context, j job.Job, first job.Report, artifacts string) string {
	j.Verbose, j.Discard = true, true
	j.FindStuck = false // which must make no difference
	j.Follow, j.MayRestore = artifacts != "", false
	second, err := s.execute(ctx, j)
	switch {
	case ctx.Err() != nil, second.Tests != nil && second.Tests.IsCutOff:
		return "there was no time for a second run"
	case err != nil:
		return "a second run did not finish: " + err.Error()
	case second.Facts.Fingerprint == first.Facts.Fingerprint:
		if second.Operations != nil {
			saveMessages(artifacts, j.Epoch, second)
		}
		return ""
	}
	return fmt.Sprintf("a second run had the fingerprint %s; %s", second.Facts.Fingerprint, firstDifference(first.Trace, second.Trace))
}

// checkRepeats is compare for Test.Twice. The second run records, which must make no difference.
func (s *Simulator) checkRepeats(ctx context.Context, j job.Job, first job.Report, artifacts string) error {
	j.Records = true
	if diverged := s.compare(ctx, j, first, artifacts); diverged != "" {
		return fmt.Errorf("the trial with the fingerprint %s does not repeat: %s", first.Facts.Fingerprint, diverged)
	}
	return nil
}

// firstDifference shows the first effects in which two traces differ.
func firstDifference(a, b []sched.Effect) string {
	i := 0
	for i < min(len(a), len(b)) && a[i].String() == b[i].String() {
		i++
	}
	first, second := "nothing more", "nothing more"
	switch {
	case i < len(a) && i < len(b):
		first = a[i].String() + differingBytes(a[i].Data, b[i].Data)
		second = b[i].String() + differingBytes(b[i].Data, a[i].Data)
	case i < len(a):
		first = a[i].String()
	case i < len(b):
		second = b[i].String()
	default:
		return fmt.Sprintf("the runs are identical in the %d events that were recorded", i)
	}
	return fmt.Sprintf("the runs first differ here:\n  %s\n  %s", first, second)
}

// differingBytes returns a newline and the part of data around its first difference from other, or "" if there is none to show.
func differingBytes(data, other []byte) string {
	const margin = 40
	if len(data) == 0 || bytes.Equal(data, other) {
		return ""
	}
	i := 0
	for i < min(len(data), len(other)) && data[i] == other[i] {
		i++
	}
	from := max(i-margin, 0)
	return fmt.Sprintf("\n    from byte %d: %q", from, data[from:min(i+margin, len(data))])
}
