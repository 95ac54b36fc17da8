package crash

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/unused"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/secret"
)

// envCrash names a kept state, which is then verified instead of the sweep that it came from. The directory is kept, rather than
// its position in the record, because few stores write the same bytes twice.
const envCrash = "DIST_CRASH"

// everything is the value of envCrash with which a sweep leaves nothing out.
const everything = "all"

// A keptState holds what is needed, besides the directory, to verify a state again.
type keptState struct {
	Test  string
	Call  int
	Dir   string // the directory's path during fill
	Acked []string
}

func stateIn(kept string) string { return filepath.Join(kept, "dir") }
func aboutIn(kept string) string { return filepath.Join(kept, "state.cbor") }

// keep saves a state among the test's artifacts.
func (s *sweep) keep(f failure, explanation string) (kept string, err error) {
	lease := recording.LeaseOf(scope.Of(s.t))
	if lease == nil {
		return "", errors.New(`keep is "never" in [artifacts]`)
	}
	if kept, err = lease.Mkdir(".crash"); err != nil {
		return "", err
	}
	if kept, err = filepath.Abs(kept); err != nil {
		return "", err
	}
	about, err := wire.Marshal(keptState{s.t.Name(), s.call, s.node.Identity.Dir, f.acked()})
	text := strings.Join([]string{f.Symptom, f.Detail, explanation, "output:", f.Output}, "\n")
	return kept, cmp.Or(err,
		f.tree().Write(stateIn(kept)),
		os.WriteFile(aboutIn(kept), about, 0o600),
		os.WriteFile(filepath.Join(kept, "failure.txt"), []byte(secret.Mask(text)), 0o600))
}

// replay verifies the state that envCrash names, if that state came from this sweep.
func (s *sweep) replay(ctx context.Context) (replayed bool, err error) {
	s.t.Helper()
	unused.Crash.Use()
	kept := os.Getenv(envCrash)
	if kept == "" || kept == everything {
		return false, nil
	}
	if stateIn(filepath.Dir(kept)) == kept { // the user has passed the other path that the failure prints
		kept = filepath.Dir(kept)
	}
	var k keptState
	about, err := os.ReadFile(aboutIn(kept))
	if err == nil {
		k, err = wire.Unmarshal[keptState](about)
	}
	if err != nil {
		return false, fmt.Errorf("%s does not name a kept crash state: %w: copy the command from a failure, set it to all, or unset it", envCrash, err)
	}
	if k.Test != s.t.Name() || k.Call != s.call {
		account.Show(s.t, fmt.Sprintf("explore: %s is for sweep %d of %s, so this one verifies all states", envCrash, k.Call, k.Test))
		return false, nil
	}
	tree, err := crashstate.Read(stateIn(kept))
	if err != nil {
		return false, fmt.Errorf("read the state of %s: %w", envCrash, err)
	}
	if tree.Mentions(k.Dir) {
		s.t.Logf("explore: the state contains its original path, %s, but is now at %s: the store may behave differently", k.Dir, s.node.Identity.Dir)
	}
	r, err := s.verifyTree(ctx, tree, k.Acked, nil)
	if err != nil {
		return true, cmp.Or(context.Cause(ctx), err)
	}
	if r.Output != "" {
		s.t.Logf("explore: output of %s:\n%s", s.name(), inert.Text(r.Output))
	}
	if r.Symptom != "" {
		text := result.Text{
			Headline: fmt.Sprintf("explore: %s fails on the kept state, with %s: %s", s.name(), plural.Of(len(k.Acked), "Ack"), strings.TrimSpace(r.Symptom+"\n"+r.Detail)),
			Notes:    []string{"that state was written by the earlier run, so to test a fix that changes what the store writes, unset " + envCrash},
		}
		s.fail(r, text.String())
	} else {
		account.Show(s.t, fmt.Sprintf("explore: %s passes on the kept state; unset %s to verify the others", s.name(), envCrash))
	}
	return true, nil
}

// sweeps numbers the calls of Crashes and DiskErrors in a test.
var sweeps scope.Counter
