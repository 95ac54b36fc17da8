// Package placement decides where the nodes of a cluster run, and how they reach each other: their
// engines, their addresses, and the network between them.
package placement

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/engine/external"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/runtime/diagnostics"
)

// ImageEngine is the name of the engine that starts containers.
const ImageEngine = "docker"

// A Host holds the resources that the clusters of one process share. It starts each on first use, and is safe for concurrent
// use.
type Host struct {
	Engine     engine.Engine         // for processes of this machine; Close leaves it open
	Containers *external.Engine      // may be replaced before the first use
	Assertions *antithesis.Collector // of programs; may be replaced before the first use

	// OwnAssertions collects those of the test binary. It watches their files only once that turns out to link the SDK.
	OwnAssertions *antithesis.Collector

	// Guard makes Engine clean up what nodes start outside their process groups, even if this process is killed. Setting that
	// up takes about as long as a first call, and the channel is closed when it is done.
	Guard func() <-chan struct{}

	pods *pods

	mu         sync.Mutex
	allocators map[[2]string]*network.Allocator // by their settings
}

// NewHost returns a Host with an engine, which may be nil if nothing is ever started.
func NewHost(e engine.Engine) *Host {
	root := func() (string, error) { return e.Root() }
	return &Host{
		Engine: e, Containers: external.New(ImageEngine, root), Assertions: antithesis.NewCollector(root, true), pods: newPods(root),
		OwnAssertions: antithesis.NewCollector(root, false), allocators: make(map[[2]string]*network.Allocator),
		Guard: sync.OnceValue(func() <-chan struct{} {
			guarded := make(chan struct{})
			go func() {
				defer close(guarded)
				e.Guard()
			}()
			return guarded
		}),
	}
}

// Allocator returns the source of addresses for a configuration.
func (h *Host) Allocator(c config.Network) (*network.Allocator, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	key := [2]string{c.Addresses, c.Range}
	if a := h.allocators[key]; a != nil {
		return a, nil
	}
	a, err := network.New(c.Addresses, c.Range)
	if err != nil {
		return nil, &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseConfig, Op: "choose addresses", Code: diagnostics.ConfigInvalid, Err: err}}
	}
	h.allocators[key] = a
	return a, nil
}

// Close removes the containers and pods that are left. All clusters must have been stopped.
func (h *Host) Close() {
	h.Containers.Close()
	h.Assertions.Close()
	h.OwnAssertions.Close()
	h.pods.engine.Close()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, a := range h.allocators {
		a.Close()
	}
	clear(h.allocators)
}

// Builder returns the Builder for the host's clusters.
func (h *Host) Builder() Builder {
	linked, _ := h.Engine.(Simulator)
	return Builder{Root: func() (string, error) { return h.Engine.Root() }, Images: h.Containers, linked: linked}
}

// A Builder builds programs, and pulls or builds images.
type Builder struct {
	Root   func() (string, error) // a directory to build in if the user's cache cannot be written
	Images *external.Engine       // nil: images are not looked at

	linked Simulator // nil outside a simulation
}

// BuildAll builds the programs of a request, all at once. The result has an element for each group,
// which is nil for the test binary unless that is instrumented. After an error it still names the inputs that are known.
func (b Builder) BuildAll(ctx context.Context, r *lease.Request) ([]*program.Executable, error) {
	built := make([]*program.Executable, len(r.Groups))
	errs := make([]error, len(r.Groups))
	var wg sync.WaitGroup
	for i, g := range r.Groups {
		if g.Program != nil {
			wg.Go(func() { built[i], errs[i] = b.Build(ctx, r, g.Program, r.Dir) })
		} else if r.MayHaveSites(nil) {
			wg.Go(func() { built[i], errs[i] = b.testBinary(ctx, r) })
		}
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			return built, err
		}
	}
	return built, nil
}

// Build builds a program with the flags and the environment of a request. dir is the directory of the distributed.toml that
// defines the program.
func (b Builder) Build(ctx context.Context, r *lease.Request, p *config.Program, dir string) (*program.Executable, error) {
	if b.linked != nil {
		return b.linked.Executable(p), nil
	}
	if p.Instrument != nil {
		p = new(*p)
		p.Instrument = r.Instrumented(p)
	}
	getImage := func(ctx context.Context, _ string) (*program.Executable, error) {
		return b.image(ctx, p, external.Source{Dir: dir, Env: r.Env}, r.Announce)
	}
	x, err := program.Build(ctx, p, gobuild.Options{Dir: dir, Env: r.Env, Flags: r.Flags, Root: b.Root}, getImage)
	if x != nil {
		x.Inputs = slices.Concat(x.Inputs, program.CacheInputs(p))
	}
	return x, err
}

// testBinaries caches the instrumented test binaries of this process, by their patterns. Each is built only once, so that it
// stays the same program as this process even if the sources are edited.
var testBinaries sync.Map

// testBinary builds the tests of this process again, instrumented.
func (b Builder) testBinary(ctx context.Context, r *lease.Request) (*program.Executable, error) {
	if b.linked != nil {
		return b.linked.Executable(nil), nil
	}
	p := &config.Program{Name: path.Base(r.Package) + ".test", Package: r.Package}
	for _, pattern := range r.Binary.Instrument {
		if goflags.IsRelative(pattern) { // distributed.toml may be outside the module
			pattern = filepath.Join(r.Dir, pattern)
		}
		p.Instrument = append(p.Instrument, pattern)
	}
	key := strings.Join(p.Instrument, "\n")
	if x, ok := testBinaries.Load(key); ok {
		return x.(*program.Executable), nil
	}
	if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(info.Path, "command-line-arguments") {
		return nil, clustererr.Prepare("instrument the test binary", "", errors.New("go test was given a list of files, from which dist cannot rebuild the binary: give it a package"))
	}
	x, err := program.Build(ctx, p, gobuild.Options{Dir: cmp.Or(inputs.Module(), r.Dir), Flags: r.Flags, Root: b.Root}, nil)
	if err == nil {
		testBinaries.Store(key, x)
	}
	return x, err
}

func (b Builder) image(ctx context.Context, p *config.Program, source external.Source, announce func(string)) (*program.Executable, error) {
	if b.Images == nil {
		return &program.Executable{}, nil
	}
	for _, name := range []string{"DOCKER_HOST", "DOCKER_CONTEXT", "CONTAINER_HOST"} {
		os.Getenv(name) // for Go's test cache, which does not see what the engine reads
	}
	b.Images.From(source)
	var image external.Image
	var err error
	if p.Dockerfile != "" {
		image, err = b.Images.Build(ctx, external.BuildRequest{Name: p.Image, Dockerfile: p.Dockerfile, Context: p.Context, Args: p.BuildArgs}, announce)
	} else {
		image, err = b.Images.Image(ctx, p.Image, announce)
	}
	if err != nil {
		return &program.Executable{}, err
	}
	if image.Volatile {
		image.Inputs = append(image.Inputs, inputs.Unknown)
	}
	return &program.Executable{Executable: gobuild.Executable{Key: image.ID, Inputs: image.Inputs}, Ports: image.Ports, Health: image.Health}, nil
}
