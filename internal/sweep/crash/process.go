package crash

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
	"github.com/distkit/dist/internal/sweep/crash/verifier"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/text/lazy"
)

// This file runs the test's functions on a state, each time in a new process.

// verifyTree runs verify. inspect is that of verifier.Job.
func (s *sweep) verifyTree(ctx context.Context, tree crashstate.Tree, acked []string, inspect func(dir string)) (verifier.Result, error) {
	r, err := s.runInTurn(ctx, tree, verifier.Job{Calls: []verifier.Call{s.verifying(acked)}, Timeout: s.waitTimeout(), Inspect: inspect})
	if remedy := fullDisk(r.Symptom); remedy != "" { // not the store's fault
		return r, fmt.Errorf("%s: %s%s", s.name(), r.Symptom, remedy)
	}
	return r, err
}

func (s *sweep) verifying(acked []string) verifier.Call {
	return verifier.Call{Function: s.verify, Argument: acked}
}

func (s *sweep) waitTimeout() (timeout time.Duration) {
	s.locked(func() { timeout = s.timeout })
	return timeout
}

// newPath returns an unused path in the scratch directory.
func (s *sweep) newPath() string {
	return filepath.Join(s.scratch, strconv.FormatInt(s.paths.Add(1), 10))
}

// runInTurn runs a job concurrently with others, until verifiers turn out to compete for a port or a lock outside the
// directory. Each verifier would then mistake the other for the crashed process, so from then on they run one at a time.
func (s *sweep) runInTurn(ctx context.Context, tree crashstate.Tree, job verifier.Job) (verifier.Result, error) {
	if !s.serial.Load() {
		s.turn.RLock()
		r, err := s.runOn(ctx, tree, job)
		s.turn.RUnlock()
		if err != nil || r.Broken != "" || !isTaken(r.Symptom) {
			return r, err
		}
		s.serial.Store(true)
	}
	s.turn.Lock()
	defer s.turn.Unlock()
	return s.runOn(ctx, tree, job)
}

// isTaken reports whether an error, of which only the text is available, may mean that another process holds a port or a lock.
// A lock file that the disk has failed to create is not taken.
func isTaken(symptom string) bool {
	return taken().MatchString(symptom) && fullDisk(symptom) == "" && !strings.Contains(symptom, syscall.EIO.Error())
}

var taken = lazy.Regexp(`(?i)in use|temporarily unavailable|\block(ed|file)?\b|flock|already running|another (process|instance)`)

func (s *sweep) runOn(ctx context.Context, tree crashstate.Tree, job verifier.Job) (verifier.Result, error) {
	dir := s.newPath()
	defer nodefiles.RemoveAll(dir)
	if err := tree.Write(dir); err != nil {
		return verifier.Result{}, fmt.Errorf("build a crash state: %w%s", err, fullDisk(err.Error()))
	}
	output, node := s.assertions.Output(), s.node
	defer output.Close()
	node.Env = output.Env(node.Env)
	job.Node, job.State = &node, dir
	r, err := verifier.Run(ctx, job)
	s.judgeAssertions(output, &r)
	if misuse.In(r.Symptom) {
		return r, fmt.Errorf("%s: %s", s.name(), r.Symptom)
	}
	return r, err
}

// judgeAssertions makes the first assertion that a verifier has broken the result's symptom: other symptoms may have followed
// from it.
func (s *sweep) judgeAssertions(output *antithesis.Output, r *verifier.Result) {
	asserted, err := output.Take()
	if err != nil {
		s.unheard.Do(func() { s.t.Logf("explore: %s: %v", s.name(), err) })
	}
	for _, a := range asserted {
		if is, held := a.Sometimes(); is {
			scope.Of(s.t).Tally.Sometimes(a.String(), held)
		}
		if a.Broken() && r.Broken == "" {
			r.Detail = strings.TrimSpace(strings.Join(append(a.Evidence(), r.Symptom, r.Detail), "\n"))
			r.Symptom, r.Broken = a.Failure(), a.Message
		}
	}
}

// fullDisk returns the remedy for the text of an error that says that the disk is full, or "".
func fullDisk(text string) string {
	if !strings.Contains(text, syscall.ENOSPC.Error()) {
		return ""
	}
	return ": free some space in " + os.TempDir() + ", or set TMPDIR"
}
