package external

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/text/progress"
	"github.com/distkit/dist/runtime/diagnostics"
)

// buildTime is how long it may take to build an engine, including the download of its dependencies.
const buildTime = 10 * time.Minute

// A Source says where the program of an engine comes from. Nothing is built if DIST_ENGINE_NAME
// names an executable, in this process's environment or else in Env.
type Source struct {
	Dir string   // a directory in the module of the tests
	Env []string // of the go command; nil: os.Environ()
}

const module = "github.com/distkit/dist"

// find returns the executable of an engine: the one that its variable names, or else one that find builds. The error is an
// *engine.Error, unless ctx ended.
func (s Source) find(ctx context.Context, name string, root func() (string, error)) (string, error) {
	variable := "DIST_ENGINE_" + strings.ToUpper(name)
	if path := cmp.Or(os.Getenv(variable), s.getenv(variable)); path != "" {
		if !filepath.IsAbs(path) {
			return "", failed("find the engine "+name, &Problem{Code: diagnostics.ConfigInvalid, Text: variable + " is " + path + ", not an absolute path"})
		}
		return path, nil
	}
	if s.Env == nil {
		s.Env = os.Environ()
	}
	s.Env = slices.Clip(s.Env)
	s.Dir, _ = filepath.Abs(s.Dir)
	if path := s.recall(name); path != "" {
		return path, nil
	}
	if name == "docker" {
		if p := missingDaemon(daemonSockets()); p != nil {
			return "", failed("start the engine "+name, p)
		}
	}
	ctx, stop := progress.Show(ctx, "building the engine "+name, progress.Stderr)
	defer stop()
	begin := time.Now()
	x, err := s.build(ctx, name, root)
	if err == nil {
		s.remember(ctx, name, x, begin)
		return x.Path, nil
	}
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	// The remedies for a program that does not build are about distributed.toml.
	if e, ok := errors.AsType[*engine.Error](err); ok && (e.Code == diagnostics.ProgramBuild || e.Code == diagnostics.ProgramVersion) {
		e.Code, e.Op, e.Path = diagnostics.EngineMissing, "build the engine "+name, module+"/engines/"+name
	}
	return "", err
}

// build builds an engine. If the tests' module requires the engine, it builds that version. Otherwise it builds the version of
// dist, or from dist's directory if dist is a local checkout.
func (s Source) build(ctx context.Context, name string, root func() (string, error)) (*gobuild.Executable, error) {
	pkg := module + "/engines/" + name
	// The executable is static whatever GOFLAGS says, because an engine may run it in containers.
	o := gobuild.Options{Dir: s.Dir, Env: s.Env, Root: root, Flags: gobuild.Flags{
		Args: []string{"-buildmode=exe", "-race=false", "-msan=false", "-asan=false", "-cover=false", "-overlay=", "-toolexec=", "-pgo=off"},
		Env:  []string{"CGO_ENABLED=0"},
	}}
	build := func(pkg string) (*gobuild.Executable, error) {
		return gobuild.Build(ctx, &config.Program{Name: name, Package: pkg}, o)
	}
	modules, err := s.list(ctx, module, pkg)
	if err != nil {
		return nil, err
	}
	dist, own := modules[0], modules[1]
	if own.Error == nil {
		return build(pkg)
	}
	if dist.Replace != nil {
		dist = *dist.Replace
	}
	if dist.Version == "" && dist.Dir != "" {
		// Only the engine's own go.mod applies there, not a workspace, a vendor directory or -mod.
		o.Dir = filepath.Join(dist.Dir, "engines", name)
		o.Flags.Args, o.Flags.Env = append(o.Flags.Args, "-mod=readonly", "-modfile="), append(o.Flags.Env, "GOWORK=off")
		if _, err := os.Stat(o.Dir); err != nil {
			return nil, failed("", &Problem{Code: diagnostics.ProgramBuild, Text: "dist is the directory " + dist.Dir + ", which has no engines/" + name})
		}
		return build(".")
	}

	dist.Version = cmp.Or(dist.Version, wire.ModuleVersion()) // no module here requires dist
	at := func(version string) (*gobuild.Executable, error) {
		// The engine's go.mod requires some commit of dist, which need not have been published.
		o.With = []string{module + "=" + dist.Path + "@" + dist.Version}
		if dist.Path != module { // a fork
			o.With, version = append(o.With, pkg+"="+dist.Path+"/engines/"+name+"@"+version), "v0.0.0"
		}
		return build(pkg + "@" + version)
	}
	// A nested module has dist's version only if it has its own tag, but it is always in the same commit. Not every proxy can
	// resolve commits.
	commit := s.commit(ctx, dist)
	x, err := at(cmp.Or(commit, dist.Version))
	if e, ok := errors.AsType[*engine.Error](err); ok && e.Code == diagnostics.ProgramVersion && commit != "" {
		if x, err := at(dist.Version); err == nil {
			return x, nil
		}
	}
	return x, err
}

// A listed is a module in the output of go list -m. A directory has no Version.
type listed struct {
	Path, Version, Dir, GoMod string
	Replace                   *listed
	Origin                    struct{ Hash string }
	Error                     *struct{}
}

// list asks the go command for modules, in their order; without paths, for the main modules.
func (s Source) list(ctx context.Context, args ...string) ([]listed, error) {
	cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-m", "-e", "-json"}, args...)...)
	cmd.Dir, cmd.Env = s.Dir, append(s.Env, "PWD="+s.Dir)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	var modules []listed
	for dec := json.NewDecoder(bytes.NewReader(out)); err == nil && dec.More(); {
		modules = append(modules, listed{})
		err = dec.Decode(&modules[len(modules)-1])
	}
	if err == nil && len(modules) < len(args) {
		err = errors.New("modules are missing in its output")
	}
	if errors.Is(err, exec.ErrNotFound) {
		err = errors.New("the go command is not in PATH")
	}
	if err != nil {
		return nil, failed("", &Problem{
			Code: diagnostics.ProgramBuild, Text: fmt.Sprintf("go list -m %s: %v", strings.Join(args, " "), err), Details: []string{stderr.String()},
		})
	}
	return modules, nil
}

// commit returns the commit that a version of a module names; "" if its proxy does not say.
func (s Source) commit(ctx context.Context, m listed) string {
	if pseudo := regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})$`).FindStringSubmatch(m.Version); pseudo != nil {
		return pseudo[1]
	}
	// A module with a vendor directory would refuse the query.
	outside := Source{Dir: string(filepath.Separator), Env: append(s.Env, "GOWORK=off", "GOFLAGS=-mod=mod")}
	modules, err := outside.list(ctx, m.Path+"@"+m.Version)
	if err != nil {
		return ""
	}
	return modules[0].Origin.Hash
}
