//go:build linux && (amd64 || arm64)

package machine

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"syscall"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel/memfs"
)

// This file reports on the test functions of a trial. Their own process cannot do that, since it may panic or exit at any point.
// It uses no map, which would draw its seed from the numbers of that process.

var (
	tests               job.Tests
	hasEnder            bool     // tests.EndedBy is set
	variables, settings []string // sorted
	readsEnvironment    bool
	finding             string // of the next failure; see NoteFinding
)

func noteVariable(name string) {
	if i, has := slices.BinarySearch(variables, name); !has {
		variables = slices.Insert(variables, i, name)
	}
}

// maxSettings bounds the report of a test that sets variables in a loop.
const maxSettings = 4096

func noteSetting(setting string) {
	if i, has := slices.BinarySearch(settings, setting); !has && len(settings) < maxSettings {
		settings = slices.Insert(settings, i, setting)
	}
}

func noteFailure(test string, callers []uintptr) {
	frames, repeats, stated := framesOf(callers), 0, finding
	finding = ""
	for _, f := range slices.Backward(tests.Failures[max(len(tests.Failures)-4*job.MaxRepeats, 0):]) { // a table can have thousands of subtests
		if f.Test == test && slices.Equal(f.Callers, frames) {
			repeats++
		}
	}
	if repeats == job.MaxRepeats {
		return
	}
	tests.Failures = append(tests.Failures, job.Failure{Test: test, Printed: len(keepOutput()), At: now(), Callers: frames, Finding: stated})
}

// noteEnd is called by a goroutine that is about to end the trial.
func noteEnd() {
	if !hasEnder {
		tests.EndedBy, hasEnder = currentTest(), true
	}
}

// NoteFinding says that dist is about to fail a test, for the finding with a signature.
func NoteFinding(signature string) {
	defer enter()()
	finding = signature
}

// NotePlan takes job.Tests.Plan.
func NotePlan(plan []byte) {
	defer enter()()
	tests.Plan = plan
}

// StopAtSearch ends the simulation with job.Tests.IsSearch. It does not return.
func StopAtSearch() {
	defer enter()()
	noteEnd()
	tests.IsSearch = true
	Finish(job.Report{})
}

// addTests adds what has been seen of the tests to the report of their trial. What they have printed so far counts even if they
// were stopped.
func addTests(r *job.Report) {
	if size, _ := testLog.Usage(); size > job.MaxOutput {
		r.Problem = cmp.Or(r.Problem, fmt.Sprintf("the test has printed more than the limit of %d MiB: log less", job.MaxOutput>>20))
		return
	}
	r.Tests = new(tests)
	t := r.Tests
	t.Output, t.Efforts = keepOutput(), effortsSoFar()
	if Test != nil && Test.Killer != 0 {
		t.Exit = "signal: " + Test.Killer.String()
	} else if Test != nil && cmp.Or(heldStatus, Test.Status) != 0 {
		t.Exit = fmt.Sprint("exit status ", cmp.Or(heldStatus, Test.Status))
	}
	for _, d := range slices.Concat(faked, used, denials) {
		t.Limits = append(t.Limits, facts.Limit{Test: d.test, Request: facts.Request(d.what, d.asker), IsAfterFailure: d.isAfterFailure})
	}
	if Job.ListsStreams {
		r.Streams = slices.Concat(setUpStreams, trialStreams.Rolled())
	}
	visitFiles(summaryDir, "", func(_ string, file *memfs.Inode) { t.Summary = file.Tail(job.MaxOutput) })
	for _, name := range artifactsDir.Names() { // the recording's directory, unless it has removed that
		if dir := artifactsDir.Child(name); dir.IsDir() && !Job.Discard {
			t.Artifacts, r.Files = dir.Path(), make(map[string][]byte)
			visitFiles(dir, "", func(name string, file *memfs.Inode) { r.Files[name] = file.Tail(job.MaxMemory) })
		}
	}
}

// visitFiles visits the regular files below a directory, which is called prefix.
func visitFiles(dir *memfs.Inode, prefix string, visit func(name string, file *memfs.Inode)) {
	for _, name := range dir.Names() {
		if n := dir.Child(name); n.IsDir() {
			visitFiles(n, path.Join(prefix, name), visit)
		} else if n.Is(syscall.S_IFREG) {
			visit(path.Join(prefix, name), n)
		}
	}
}

func inputs() *job.Inputs {
	in := &job.Inputs{Variables: variables, Environment: readsEnvironment, SawChange: Kernel.FS.HasSeenChange, Settings: settings}
	for _, f := range Kernel.FS.Real {
		in.Files = append(in.Files, job.File(f))
	}
	return in
}
