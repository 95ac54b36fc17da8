package suite

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/delay"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file proves a failure to somebody who does not trust dist: with a patch of sleeps, which makes plain go test fail. That never
// changes a verdict, and a miss is no evidence against the failure, so nothing is said of it.

const (
	// A patch has to fail in at least so many of countedRuns, and the test without it in at most so many.
	leastWithPatch, mostWithout = 8, 3
	// maxPatches is how many are built for one failure.
	maxPatches = 5
	// maxProofs is how many failures of a package are tried without any delays that are known to cause them.
	maxProofs = 3
	// proofTime is the time for a simulated failure, after which no further run is begun. Under -for it gets explainingSlack.
	proofTime = 30 * time.Second
	// leastSleep outlasts what real goroutines do while a simulated one yields.
	leastSleep = 20 * time.Millisecond
)

// mayExplain reports whether another failure of the package gets runs on real Go, and counts it.
func (p *Package) mayExplain() bool {
	p.proofs++
	return p.proofs <= maxProofs
}

// proveSimulated tries the simulated failures of a package on real Go. An error only costs a patch.
func (r *run) proveSimulated(ctx context.Context, p *Package) {
	if !r.rules.RunsReal || r.Accept || r.ShrinkTime != nil && *r.ShrinkTime == 0 {
		return
	}
	builds := r.newRealBuilds(ctx, p)
	defer builds.remove()
	for _, t := range p.Tests {
		planned, _ := p.plan.Find(t.Name)
		for _, f := range t.failures() {
			if simulation.WordOf(planned.Requirement) < simulation.Only && r.wantsProof(p, f) && p.mayExplain() && ctx.Err() == nil {
				r.proveOne(ctx, builds, t, f)
			}
		}
	}
}

// wantsProof reports whether a failure is a simulated flake that real Go could have, and has not had. Only -for has the time for one
// whose yields do not say where to sleep.
func (r *run) wantsProof(p *Package, f *Failure) bool {
	isFlake := f.isShown() && !f.IsReal && f.isExplained && f.Evidence.HasPassed
	needsSimulator := f.How == trial.Stuck || f.IsAfterEnd
	return isFlake && !needsSimulator && f.How != trial.Race && p.real.realResult(f.Test) != policy.Failed && (f.delayed != nil || r.For > 0)
}

func (r *run) proveOne(ctx context.Context, builds *realBuilds, t *Test, f *Failure) {
	defer r.takeRealSlot()()
	c := f.trial.trialConfig
	x := &realTest{run: r, pkg: builds.pkg, builds: builds, top: t.Name, bound: min(r.delayBound(builds.pkg), vary.MostDelay)}
	x.order = r.orderFor(x.pkg, nil)
	_, x.order.skip = r.selection(goTestCommand{skip: c.omit})
	if x.order.run, _ = c.patterns(); t.HasNodes {
		x.order.env = onRealProcesses
	}
	length := proofTime
	if r.For > 0 {
		length = explainingSlack
	}
	if _, err := builds.plain(); err != nil {
		return
	}
	x.allow(length)
	is := func(real trial.Failure) bool {
		return (transcript.Top(real.Test) == t.Name || real.IsFatal) && (f.How.IsHang() && real.How.IsHang() || f.isSameAs(real))
	}
	x.limit = length / 5 // a slower test has no time for its runs
	if first := x.runPlain(ctx); first == nil || !first.passes(t.Name) {
		return
	}
	x.expect(f.Failure, x.usual+f.At) // it may be a timeout that a passing run does not sit out
	b := baseline{runs: 1}
	if !x.prove(ctx, f, is, r.patchesAt(f), b) && r.For > 0 {
		if shrunk := x.provoke(ctx, is, nil, &b); len(shrunk.Plan) == 1 {
			x.prove(ctx, f, is, x.patchesFor(shrunk.Plan), b)
		}
	}
}

// patchesAt returns those that could stand for the yields of a simulated failure, the likeliest first.
func (r *run) patchesAt(f *Failure) []delay.Patch {
	var always, oneRole, oneArrival, nearby []delay.Patch
	var together delay.Patch
	files := make(map[string]*delay.File)
	for _, y := range slices.Backward(f.delayed) {
		gaps := r.gapsOf(y, files)
		if gaps == nil {
			continue
		}
		s := delay.Sleep{Gap: gaps[0], Length: max(leastSleep, 2*f.Delay.Round(5*time.Millisecond))}
		always = append(always, delay.Patch{s})
		for _, other := range gaps[1:] {
			nearby = append(nearby, delay.Patch{{Gap: other, Length: s.Length}})
		}
		if y.HasOtherRoles {
			oneRole = append(oneRole, delay.Patch{{Gap: s.Gap, Length: s.Length, Function: y.Root.Function}})
		}
		if s.Arrival = y.Offer; y.HasOtherOffers {
			oneArrival = append(oneArrival, delay.Patch{s})
		}
		s.Length += 10 * min(y.Length, vary.LongestPause).Round(time.Millisecond) // so they end in the same order
		together = append(together, s)
	}
	if len(together) > 1 {
		oneRole = slices.Insert(oneRole, 0, together)
	}
	return slices.Concat(always, oneRole, oneArrival, nearby)
}

// gapsOf returns those near a yield, in its innermost caller that has any. files has those that have been read, by their names.
func (r *run) gapsOf(y cause.Yield, files map[string]*delay.File) []delay.Gap {
	overlay, _ := r.userOverlay() // go test has read it
	for _, at := range y.Callers {
		path := source.Path(at.File)
		if path == "" { // a dependency, under -trimpath
			path = filepath.Join(r.GoModCache, at.File)
		}
		if files[path] == nil && !at.IsStandard() {
			files[path], _ = delay.ReadFile(path, overlay.Actual(path))
		}
		if files[path] != nil {
			if gaps := files[path].GapsAt(at.Line, y.IsAfter); gaps != nil {
				return gaps
			}
		}
	}
	return nil
}

// prove adds the first of some patches to the report of a failure that brings it about, and reports whether there is one.
func (x *realTest) prove(ctx context.Context, f *Failure, is symptom, patches []delay.Patch, b baseline) bool {
	patches = slices.DeleteFunc(patches, func(p delay.Patch) bool { return !p.IsPossible() })
	for _, patch := range patches[:min(len(patches), maxPatches)] {
		home, ok := x.homeOf(patch)
		if !ok {
			continue
		}
		binary := x.buildPatched(ctx, patch, home)
		if binary == nil {
			continue
		}
		failed, runs := count(is, func() *realRun { return x.runOnce(ctx, binary) }, func(failed, runs int) bool {
			return runs == countedRuns || runs-failed > countedRuns-leastWithPatch || runs == 2 && failed == 0
		})
		if failed < leastWithPatch {
			continue
		}
		if x.measure(ctx, is, &b, countedRuns); b.runs < countedRuns || b.failed*countedRuns > mostWithout*b.runs {
			return false
		}
		f.Report.Causes = append(f.Report.Causes, fmt.Sprintf("confirmed on real Go: with %v, it fails this way in %d of %d runs, and in %d of %d without", patch, failed, runs, b.failed, b.runs))
		x.save(f, patch, home)
		return true
	}
	return false
}

// A patchHome is the directory to which the names in a patch are relative.
type patchHome struct {
	dir    string
	module string // its path, if the directory is in the module cache; the patch is then for the vendor directory
}

// homeOf returns that of a patch, unless its files have several.
func (x *realTest) homeOf(patch delay.Patch) (home patchHome, ok bool) {
	for i, s := range patch {
		own := patchHome{dir: goflags.Root(x.pkg.Dir)}
		if rel, isCached := within(x.GoModCache, s.File.Path); isCached {
			module, rest, _ := strings.Cut(rel, "@")
			version, _, _ := strings.Cut(rest, "/")
			own = patchHome{filepath.Join(x.GoModCache, module+"@"+version), unescapeModule(module)}
		} else if _, isOwn := within(own.dir, s.File.Path); !isOwn {
			own.dir = goflags.Root(filepath.Dir(s.File.Path))
		}
		if own.dir == "" || i > 0 && own != home {
			return home, false
		}
		home = own
	}
	return home, true
}

// within returns a path relative to a directory, with slashes, and whether it is in that.
func within(dir, path string) (string, bool) {
	rel, err := filepath.Rel(dir, path)
	return filepath.ToSlash(rel), dir != "" && err == nil && filepath.IsLocal(rel)
}

// unescapeModule returns a module's path, given the name of its directory in the module cache, which has "!a" for "A".
func unescapeModule(name string) string {
	parts := strings.Split(name, "!")
	for i, part := range parts[1:] {
		parts[i+1] = strings.ToUpper(part[:min(len(part), 1)]) + part[min(len(part), 1):]
	}
	return strings.Join(parts, "")
}

// buildPatched returns nil if the tests do not build with a patch, or there is no time.
func (x *realTest) buildPatched(ctx context.Context, patch delay.Patch, home patchHome) realRunner {
	if !x.hasTime() {
		return nil
	}
	edits, err := patch.Edits(), error(nil)
	if home.module != "" {
		edits, err = x.builds.inCopy(edits, home)
	}
	var binary realRunner
	if err == nil {
		binary, err = x.builds.build(ctx, edits)
	}
	if err == nil {
		return binary
	} else if !isOfCode(err) {
		x.err = err
	}
	return nil
}

// inCopy returns the edits of a dependency for a copy that replaces it, since an overlay cannot change the module cache.
func (b *realBuilds) inCopy(edits delay.Edits, home patchHome) (delay.Edits, error) {
	dir, err := b.tempDir()
	if err != nil {
		return nil, err
	}
	goMod := cmp.Or(goflags.Value(b.of.allFlags(), "modfile"), filepath.Join(goflags.Root(b.pkg.Dir), "go.mod"))
	requirements, err := os.ReadFile(goMod)
	if err = cmp.Or(err, os.CopyFS(dir, os.DirFS(home.dir))); err != nil {
		return nil, err
	}
	moved := delay.Edits{goMod: fmt.Appendf(requirements, "\nreplace %s => %q\n", home.module, dir)}
	if goflags.Root(dir) != dir { // an old module has no go.mod
		moved[filepath.Join(dir, "go.mod")] = []byte("module " + home.module + "\n")
	}
	for path, text := range edits {
		rel, _ := within(home.dir, path)
		moved[filepath.Join(dir, rel)] = text
	}
	return moved, nil
}

// save writes a patch among the artifacts, and says how to use it. As with all artifacts, an error must not change the verdict.
func (x *realTest) save(f *Failure, patch delay.Patch, home patchHome) {
	dir := os.Getenv("DIST_ARTIFACTS_DIR")
	if x.pkg.config != nil {
		dir = x.pkg.config.Artifacts.Dir
	}
	diff := patch.Diff(func(path string) string {
		rel, _ := within(home.dir, path)
		if home.module != "" {
			return "vendor/" + home.module + "/" + rel
		}
		return rel
	})
	var store artifacts.Store
	defer store.Nowhere(nil)
	base, err := artifacts.Base(dir)
	if err == nil {
		store.Of(base, x.pkg.Path)
		f.Patch, err = store.Write(x.top+".patch", diff)
	}
	note := func(text string) { f.Report.Notes = append(f.Report.Notes, text) }
	switch {
	case err != nil:
		note("the patch is not saved: " + err.Error())
	case home.module != "":
		note("the patch is for the dependency " + home.module + ": run go mod vendor, or in a workspace go work vendor, and then git apply")
	case home.dir != goflags.Root(x.pkg.Dir):
		note("the patch is for another module: run git apply in " + home.dir)
	}
	if x.pkg.testOf(x.top).MustSimulate {
		note("with the patch, run go test with " + simulation.Env + "=off")
	}
	f.Report.Next = append(f.Report.Next, result.Item{Label: result.Patch, Text: f.Patch})
}
