package server

import (
	"io"
	"math"
	"os"
	"os/exec"
	"slices"

	"github.com/distkit/dist/internal/sim/job"
)

// A process is one server.
type process struct {
	path, setUp string
	owner       string // of its last job
	memory      int64  // after that

	cmd    *exec.Cmd
	socket *os.File
	output *os.File
}

// start starts a server for the jobs that are like one.
func start(r Request) (*process, error) {
	s := &process{path: r.Path, setUp: string(r.SetUp), owner: r.Owner, cmd: exec.Command(r.Path)}
	mode := job.SavedAtStart
	if r.SetUp != nil {
		mode = job.SavedAfterSetUp
	}
	s.cmd.Env = append(slices.Clip(r.Env), job.ModeVariable+"="+string(mode))
	return s, s.launch()
}

// run sends a job, and waits for its end.
func (s *process) run(r Request) (a Answer, err error) {
	input := r.Job
	if isNew := s.memory == 0; isNew {
		input = slices.Concat(r.SetUp, r.Job)
	} else if s.owner != r.Owner {
		input = slices.Concat(job.Frame(nil), r.Job)
	}
	if _, err := s.socket.Write(input); err != nil {
		return a, err
	}
	var receipt [job.ReceiptSize]byte
	if _, err := io.ReadFull(s.socket, receipt[:]); err != nil {
		return a, err
	}
	a.Receipt = job.DecodeReceipt(receipt)
	s.owner, s.memory = r.Owner, a.Memory
	a.Output, err = io.ReadAll(io.NewSectionReader(s.output, 0, math.MaxInt64))
	return a, err
}

// kill ends a server that is busy. Its worker dies with it.
func (s *process) kill() { s.cmd.Process.Kill() }

// stop ends a server that is idle or has been killed, and waits for it.
func (s *process) stop() {
	s.socket.Close()
	s.cmd.Wait()
	s.output.Close()
}
