package harness

import (
	"os"
	"path/filepath"
	"sync"

	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/replay"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/text/secret"
)

// Names among a trial's artifacts.
const (
	ownArtifacts = "files"
	logArtifact  = "trial.log"
)

// files is the parent directory of the directories of TempDir and ArtifactDir.
type files struct {
	mu  sync.Mutex
	dir string // "" until one is needed
}

func (f *files) create() (string, error) {
	root, err := scope.TempRoot()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.dir == "" && err == nil {
		f.dir, err = os.MkdirTemp(root, "trial-")
	}
	return f.dir, err
}

// artifacts returns the directory of ArtifactDir; "" if there cannot be one.
func (f *files) artifacts() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.dir == "" {
		return ""
	}
	return filepath.Join(f.dir, ownArtifacts)
}

func (f *files) remove() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.dir != "" {
		nodefiles.RemoveAll(f.dir)
		f.dir = ""
	}
}

// TempDir returns a new directory, which is removed with the trial.
func (t *Trial) TempDir() string {
	dir, err := t.files.create()
	if err == nil {
		dir, err = os.MkdirTemp(dir, "")
	}
	if err != nil {
		t.Refuse("explore: TempDir: %v", err)
	}
	return dir
}

// ArtifactDir returns the directory that is kept with the trial's artifacts.
func (t *Trial) ArtifactDir() string {
	_, err := t.files.create()
	if err == nil {
		err = os.MkdirAll(t.files.artifacts(), 0o700)
	}
	if err != nil {
		t.Refuse("explore: ArtifactDir: %v", err)
	}
	return t.files.artifacts()
}

// closeArtifacts ends the trial's recording, and returns its directory if that is worth keeping.
func (t *Trial) closeArtifacts(r trial.Result) string {
	j := judge.Trial(r, t.spec.Known)
	testIsBroken := j.Verdict == judge.Unusable && j.Failure.Misfit == nil
	needsDiagnosis := j.Verdict == judge.Failed || testIsBroken || j.Excuse == excuse.Starved
	keep := t.spec.Keep || needsDiagnosis
	dir := recording.EndOwn(t.scope, keep && !t.spec.Discard, t.files.artifacts())
	if dir == "" {
		return ""
	}
	// As with all artifacts, an error here must not change the verdict.
	os.WriteFile(filepath.Join(dir, logArtifact), []byte(secret.Mask(r.Log)), 0o600)
	os.WriteFile(filepath.Join(dir, replay.PlanFile), faultplan.File{Plan: r.Plan}.Format(), 0o600)
	t.saveMessages(dir)
	if text := r.Race(); text != "" {
		os.WriteFile(filepath.Join(dir, replay.ParkedFile), []byte(secret.Mask(text)), 0o600)
	}
	return dir
}
