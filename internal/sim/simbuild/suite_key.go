package simbuild

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/text/lazy"
)

// This file computes the Key of a SuitePackage from its sources, because the go command tells a build ID only after it has compiled.

// toolVariables change what the compiler or the linker does, although go env does not list them.
var toolVariables = []string{"GOCOMPILEDEBUG", "GOCLOBBERDEADHASH", "GOSSAFUNC", "GOSSADIR", "GOSSAHASH", "GO_EXTLINK_ENABLED"}

// setKeys gives a Key to each package that can have one.
func (s *suiteBuild) setKeys(packages []*SuitePackage) {
	if common := s.commonKey(); common != "" {
		for _, p := range packages {
			p.Key = s.key(common, p)
		}
	}
}

// clearOutdatedKeys reads the sources of some packages again after their build. Otherwise the result for a file that was edited
// meanwhile would be cached for its earlier contents.
func (s *suiteBuild) clearOutdatedKeys(packages []*SuitePackage) {
	if packages = filter(packages, func(p *SuitePackage) bool { return p.Key != "" }); len(packages) == 0 {
		return
	}
	s.sources = newSourceReader(s.user.Overlay)
	common := s.commonKey()
	for _, p := range packages {
		if p.Key != s.key(common, p) {
			p.Key = ""
		}
	}
}

// commonKey stands for what all packages depend on. It is "" if no key can be exact.
func (s *suiteBuild) commonKey() string {
	b := s.user
	flags, _ := goflags.Partition(goflags.Without(b.Options.Flags.Args, "overlay")) // FlagState has its contents
	if b.IsOpaque() || goflags.Value(flags, "coverpkg") != "" {                     // what that covers depends on the other packages of the build
		return ""
	}
	h := sha256.New()
	fmt.Fprintf(h, "%q %q %q %q\n", s.env.Text, flags, b.Options.Flags.Env, b.FlagState())
	fmt.Fprintf(h, "%q %q %t\n", s.Machine, s.Import, s.Debug)
	fmt.Fprintln(h, gobuild.ModuleKey(s.Tool), gobuild.ModuleKey(s.Simulator), gobuild.InstrumentKey())
	for _, name := range toolVariables {
		fmt.Fprintf(h, "%q\n", b.Options.Getenv(name))
	}
	for _, name := range []string{s.env.Mod, s.env.Work, goflags.Value(flags, "modfile")} { // with the defaults of GODEBUG
		if filepath.IsAbs(name) {
			fmt.Fprintf(h, "%x\n", s.sources.file(name).sum)
		}
	}
	if goflags.IsOn(flags, "gcflags") || goflags.IsOn(flags, "asmflags") || goflags.IsOn(flags, "ldflags") {
		fmt.Fprintf(h, "%q %q\n", b.Options.Dir, s.Patterns) // they decide which packages such a flag applies to
	}
	return string(h.Sum(nil))
}

// key returns the Key of a package.
func (s *suiteBuild) key(common string, p *SuitePackage) string {
	h := sha256.New()
	fmt.Fprintf(h, "%q %q %d\n", common, p.Path, len(p.real))
	for _, pkg := range slices.Concat(p.real, p.simulated) {
		read := s.sources.read(pkg)
		if !read.isComplete {
			return ""
		}
		h.Write(read.sum)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// A sourceReader reads each file of some packages only once, although go list has a package once more for each test that it is
// recompiled for.
type sourceReader struct {
	overlay  goflags.Overlay
	packages map[*gobuild.Package]*packageSources
	files    map[string]sourceFile
}

// packageSources is what a sourceReader knows about a package.
type packageSources struct {
	sum        []byte
	isComplete bool // sum stands for all that the package is compiled from, apart from its imports

	// The simulated build has other tags than the real one.
	mayGainFiles, mayGainTests bool
}

// A sourceFile is what a sourceReader knows about a file.
type sourceFile struct {
	sum           [sha256.Size]byte
	isRead        bool
	dependsOnTags bool // on one that the simulated build changes
}

func newSourceReader(overlay goflags.Overlay) *sourceReader {
	return &sourceReader{overlay: overlay, packages: make(map[*gobuild.Package]*packageSources), files: make(map[string]sourceFile)}
}

// otherPlatform matches names of files that no simulation compiles, whatever its tags. It only saves work, so it may miss some.
var otherPlatform = lazy.Regexp(`^[^.]*_((aix|darwin|dragonfly|freebsd|netbsd|openbsd|plan9|solaris|windows|zos)(_amd64|_arm64)?|` +
	`386|arm|loong64|mips(64)?(le)?|ppc(64)?(le)?|riscv64|s390x|sparc64|wasm)(_test)?\.`)

func (r *sourceReader) read(p *gobuild.Package) *packageSources {
	if known := r.packages[p]; known != nil {
		return known
	}
	// The go command may leave out files of a package with an error, and the error may depend on anything.
	s := &packageSources{isComplete: p.Error == nil}
	r.packages[p] = s
	h := sha256.New()
	fmt.Fprintf(h, "%q %q %q\n", p.ImportPath, p.Dir, p.Imports)
	if m := p.Module; m != nil {
		fmt.Fprintf(h, "%q %q %q %t\n", m.Path, m.Version, m.GoVersion, m.Main)
	}
	isImmutable := p.Module != nil && p.Module.Version != "" && p.Module.Replace == nil && p.Module.Dir != ""
	add := func(name string) (dependsOnTags bool) {
		f := r.file(filepath.Join(p.Dir, name))
		fmt.Fprintf(h, "%q %x\n", name, f.sum)
		s.isComplete = s.isComplete && f.isRead
		return f.dependsOnTags
	}
	for _, name := range p.SourceFiles() {
		if isImmutable || name == gobuild.ImportsFile && gobuild.Existing(p.Dir, name) == "" {
			fmt.Fprintf(h, "%q\n", name)
		} else {
			add(name)
		}
	}
	for _, name := range slices.Concat(p.IgnoredGoFiles, p.IgnoredOtherFiles) { // vet checks those too
		fits := !otherPlatform().MatchString(name)
		if isImmutable && !fits {
			continue
		}
		switch mayGain := add(name) && fits; {
		case mayGain && strings.HasSuffix(name, "_test.go"):
			s.mayGainTests = true
		case mayGain:
			s.mayGainFiles = true
		}
	}
	if !isImmutable && p.Module != nil && p.Module.GoMod != "" {
		fmt.Fprintf(h, "%x\n", r.file(p.Module.GoMod).sum)
	}
	if p.Name == "main" && gobuild.Existing(p.Dir, "default.pgo") != "" {
		add("default.pgo")
	}
	s.sum = h.Sum(nil)
	return s
}

// mayGain reports whether the simulated build of a package may compile a file that the real one does not, other than dist's own.
func (r *sourceReader) mayGain(p *SuitePackage) bool {
	gains := func(pkg *gobuild.Package) bool { return !pkg.IsDist() && r.read(pkg).mayGainFiles }
	return r.read(p.root).mayGainTests || slices.ContainsFunc(p.real, gains)
}

func (r *sourceReader) file(name string) sourceFile {
	f, isKnown := r.files[name]
	if !isKnown {
		text, err := os.ReadFile(r.overlay.Actual(name))
		f = sourceFile{sum: sha256.Sum256(text), isRead: err == nil, dependsOnTags: dependsOnChangedTags(text)}
		r.files[name] = f
	}
	return f
}

// changedTag matches a build constraint with a tag that differs between a real build and a simulated one.
var changedTag = lazy.Regexp(`//(go:|\s*\+)build\s.*\b(cgo|netgo|osusergo|` + simulated.Tag + `)\b`)

// dependsOnChangedTags reports whether a source file has such a constraint.
func dependsOnChangedTags(text []byte) bool {
	for line := range bytes.Lines(text) {
		if bytes.HasPrefix(line, []byte("package ")) {
			break
		}
		if bytes.Contains(line, []byte("build")) && changedTag().Match(line) {
			return true
		}
	}
	return false
}
