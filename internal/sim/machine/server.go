//go:build linux && (amd64 || arm64)

package machine

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/job"
)

// This file reads jobs, and runs many of them in one process: see job.Mode.

// maxGrowth is how many bytes the trials of a worker may write to. Restoring more costs as much as a new process with huge pages.
const maxGrowth = 48 << 20

var (
	mode job.Mode // "" for a trial of a search

	// These are set when the process is saved.
	isSaved  bool
	savedCPU time.Duration
)

// prepareToSave does beforehand what each trial would do. A process that is not saved does it too, so that it runs alike.
func prepareToSave() {
	text, _ := json.Marshal(job.Job{})
	json.Unmarshal(text, new(job.Job))
	json.Marshal(job.Report{Tests: new(job.Tests)})
	json.Marshal(job.Epilogue{})
	stack.Frame{Function: "main.main"}.IsUser() // which compiles some patterns
	prepareRuntimeToSave()
}

// save returns once for each trial.
func save() {
	if hasMapped() {
		os.Exit(1)
	}
	isSaved, savedCPU = true, CPU()
	saveRuntime()
}

// hasMapped reports whether the simulated kernel has made real mappings, which may be shared, and may have descriptors.
func hasMapped() bool { return Kernel != nil && Kernel.FS.HasMapped() }

// readJob sets Job. It ends a server that has no more.
func readJob() {
	var header [job.FrameHeader]byte
	_, err := io.ReadFull(os.Stdin, header[:])
	text := make([]byte, job.FrameLength(header))
	if err == nil && isSaved && len(text) == 0 {
		retire()
	}
	if err == nil {
		_, err = io.ReadFull(os.Stdin, text)
	}
	if Job = (job.Job{}); err != nil || json.Unmarshal(text, &Job) != nil {
		fmt.Fprintln(os.Stderr, "this binary runs simulated trials for dist, and cannot read its job")
		os.Exit(1)
	}
	if isSaved { // they still have what the last trial has written
		for _, fd := range []int{syscall.Stdout, syscall.Stderr} {
			syscall.Ftruncate(fd, 0)
			syscall.Seek(fd, 0, io.SeekStart)
		}
	}
}

// serveNext follows a trial. It returns only if the process has not been saved.
func serveNext() {
	if !isSaved {
		return
	}
	cpu, memory := usage()
	growth := int64(maxGrowth)
	if hasDetector() { // which has a shadow of each page
		growth *= 4
	}
	r := job.Receipt{CPU: cpu - savedCPU, Memory: memory, IsCostly: hotMemory() > growth}
	receipt := r.Encode()
	syscall.Write(syscall.Stdin, receipt[:]) // if that fails, so does the next read
	if r.IsCostly || !canRestore() {
		retire()
	}
	if hasMapped() {
		Kernel.FS.DropMappings()
	}
	restore()
}
