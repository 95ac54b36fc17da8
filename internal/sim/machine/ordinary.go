//go:build linux && (amd64 || arm64)

package machine

import (
	"cmp"
	"fmt"
	"path"
	"syscall"

	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel/memfs"
)

// This file reports on an ordinary test. Its own process cannot do that, since it may panic or exit at any point.

var hasFaults bool

// NoteFaults records that the test has injected faults.
func NoteFaults() {
	defer enter()()
	hasFaults = true
}

// StopAtSearch ends the simulation with job.OrdinaryRun.IsSearch. It does not return.
func StopAtSearch() {
	defer enter()()
	noteEnd()
	Finish(job.Report{Ordinary: &job.OrdinaryRun{IsSearch: true}})
}

func ordinaryReport(hang *job.Hang) job.Report {
	if size, _ := testLog.Usage(); size > job.MaxOutput {
		return job.Report{Problem: fmt.Sprintf("the test has printed more than the limit of %d MiB: log less", job.MaxOutput>>20)}
	}
	run := &job.OrdinaryRun{Output: testLog.Tail(job.MaxOutput), Hang: hang, HasFaults: hasFaults}
	if Test.Killer != 0 {
		run.Exit = "signal: " + Test.Killer.String()
	} else if status := cmp.Or(heldStatus, Test.Status); status != 0 {
		run.Exit = fmt.Sprint("exit status ", status)
	}
	visitFiles(summaryDir, "", func(_ string, file *memfs.Inode) { run.Summary = file.Tail(job.MaxOutput) })

	r := job.Report{Ordinary: run}
	for _, name := range artifactsDir.Names() { // the recording's directory, unless it has removed that
		if dir := artifactsDir.Child(name); dir.IsDir() && !Job.Discard {
			run.Artifacts = dir.Path()
			r.Files = make(map[string][]byte)
			visitFiles(dir, "", func(name string, file *memfs.Inode) { r.Files[name] = file.Tail(job.MaxMemory) })
		}
	}
	return r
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
