//go:build linux && (amd64 || arm64)

// Package guest is dist inside a simulation. It gives the core an engine, a network and disks on the simulated kernel, and runs
// the one trial of its process. Only the binary of simulated trials imports it.
package guest

import (
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/machine"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/text/secret"
)

func init() {
	if os.Getpid() != machine.Test.PID() {
		node.Adopted = parent{syscall.Stderr + 1}
	}
	simulation.BeforeRelease = machine.BeforeRelease
	simulation.BeginOperation = machine.BeginOperation
	simulated.ActAsTest, simulated.Visit, simulated.TakeBypasses = machine.ActAsTest, machine.Visit, machine.TakeBypasses
	simulated.NoteTarget, simulated.NoteFinding, simulated.IsGhost = machine.NoteTarget, machine.NoteFinding, machine.IsGhost
	simulated.OwnTrial, simulated.CleanUp, simulated.EndPause = machine.OwnTrial, machine.CleanUp, machine.EndPause
	simulated.ExpectBypasses, simulated.GoOn, simulated.NoteSender = machine.ExpectBypasses, machine.GoOn, machine.NoteSender
	simulated.Replace, simulated.LookUp, simulated.AwaitOverdue = machine.Replace, machine.LookUp, machine.AwaitOverdue
	simulated.Steady, simulated.Delegate, simulated.Effects = machine.Steady, machine.Delegate, machine.Effects
	simulated.NameMessages = nameMessages
	events.IsSimulated = true
	events.LoggedAt = func(path string, offset int64) (at time.Time, ok bool) {
		machine.InKernel(func() { at, ok = machine.Kernel.LoggedAt(path, offset) })
		return at, ok
	}
	session.NewEngine = func(dir string) engine.Engine { return &simulator{files: process.NewIn(dir), dir: dir} }
}

// A trial hangs after maxTime of virtual time. That may cost much, so it also hangs once it has had the time of a real trial, both
// on the virtual clock and on the CPU.
const (
	maxTime       = 48 * time.Hour
	maxHangingCPU = 5 * time.Minute
)

// A Guest is what package explore calls inside a simulation. It also implements harness.Simulation.
type Guest struct{}

func (Guest) IsExhausted() bool { return machine.CPU() > maxHangingCPU }
func (Guest) HasForked() bool   { return machine.HasForked() }

func (Guest) NodeStacks() map[string]string { return machine.NodeStacks() }
func (Guest) OnCrash(f func(crash string))  { machine.OnCrash = f }

// Install implements simulation.Install.
func (Guest) Install(s simulation.Session) error {
	if machine.Job.IsSearch() {
		return nil
	}
	if testflag.Value("list") != "" {
		plan, _ := json.Marshal(s.Plan) // it has only strings and numbers
		machine.NotePlan(plan)
	}
	machine.OnHang = func(isCutOff bool) []string {
		blockers := append(machine.TakeBypasses(), harness.Blockers()...)
		if !isCutOff {
			s.RecordHang()
		}
		return blockers
	}
	return nil
}

// BeginSweep ends the simulation of test functions.
func (Guest) BeginSweep() {
	if !machine.Job.IsSearch() {
		machine.Refuse("unsupported: a sweep needs real processes")
	}
}

// Run runs the trial of the job, if that is for this test. A failure ends the simulation. Otherwise the test goes on, since
// it may have its own checks of what the trial has done, and only this process can run them.
func (g Guest) Run(test harness.Test) {
	if !machine.Job.IsSearch() {
		machine.StopAtSearch()
	}
	if test.Name != machine.Job.Test {
		return
	}
	spec := readSpec()
	spec.Limit = maxTime
	test.Simulation = g
	test.Instrumented = test.Instrumented && !machine.Job.DefaultSites
	body := test.Body
	test.Body = func(t *harness.Trial) {
		defer machine.InKernel(machine.Kernel.RestorePower) // or a node's cleanup could wait for a silent peer, and seem to hang
		body(t)
	}
	machine.Vary(spec.Plan.Vary, spec.Plan.Yields)
	result := test.Run(context.Background(), spec, func(trial.Phase) {})
	switch report, err := pack(result); {
	case err != nil:
		machine.Refuse(err.Error())
	case judge.Trial(result, spec.Known).Verdict == judge.Passed:
		machine.FinishWithTest(report)
	default:
		machine.Finish(report)
	}
}

func readSpec() (spec trial.Spec) {
	if err := json.Unmarshal(machine.Job.Spec, &spec); err != nil {
		machine.Refuse(err.Error())
	}
	return spec
}

// pack returns the report of a result, with its artifacts.
func pack(result trial.Result) (r job.Report, err error) {
	r.Secrets = secret.Known()
	if r.Result, err = json.Marshal(result); err != nil || result.Artifacts == "" || machine.Job.Discard {
		return r, err
	}
	r.Files = make(map[string][]byte)
	dir := os.DirFS(result.Artifacts)
	return r, fs.WalkDir(dir, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			r.Files[name], err = fs.ReadFile(dir, name)
		}
		return err
	})
}
