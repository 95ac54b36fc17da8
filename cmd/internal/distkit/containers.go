package distkit

import (
	"context"
	"debug/buildinfo"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine/external"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A daemon holds what Docker or Podman reported about itself, and about the containers left by dead
// runs.
type daemon struct {
	external.Survey
	err    error
	asked  bool
	image  string // an image that the configuration needs; "" if it needs none
	source external.Source
}

// askDaemon queries the container daemon, but only if the configuration has an image, or if this
// user has run containers before. Other users should not have to wait for the engine to be built.
// cfg may be nil.
func askDaemon(ctx context.Context, cfg *config.Config) *daemon {
	d := &daemon{source: external.Source{Dir: "."}}
	if cfg != nil {
		for _, name := range slices.Sorted(maps.Keys(cfg.Programs)) {
			if image := cfg.Programs[name].Image; image != "" && d.image == "" {
				d.image, d.source.Dir = image, filepath.Dir(cfg.File)
			}
		}
	}
	const variable = "DIST_ENGINE_DOCKER"
	if d.image == "" && os.Getenv(variable) == "" {
		built := lastEngine()
		if built == "" {
			return d
		}
		d.source.Env = append(os.Environ(), variable+"="+built)
	}
	d.asked = true
	d.Survey, d.err = d.survey(ctx, false)
	return d
}

// lastEngine returns the executable of the engine that was built last; "" if there is none.
func lastEngine() (path string) {
	cache, _ := os.UserCacheDir()
	builds := filepath.Join(escapeGlob(cache), "dist", "build", placement.ImageEngine+"-*")
	all, _ := filepath.Glob(filepath.Join(builds, "*", placement.ImageEngine))
	var last time.Time
	for _, built := range all {
		// A user's program may have the same name, and must not be started.
		info, err := buildinfo.ReadFile(built)
		if err != nil || !strings.HasSuffix(info.Path, "/dist/engines/"+placement.ImageEngine) {
			continue
		}
		if stat, err := os.Stat(built); err == nil && stat.ModTime().After(last) {
			path, last = built, stat.ModTime()
		}
	}
	return path
}

func (d *daemon) survey(ctx context.Context, remove bool) (external.Survey, error) {
	// Do not use a run directory, because creating one removes leftovers.
	dir, lock, err := makeTestDir("")
	if err != nil {
		return external.Survey{}, err
	}
	defer os.RemoveAll(dir)
	defer lock.Remove()
	e := external.New(placement.ImageEngine, func() (string, error) { return dir, nil })
	defer e.Close()
	e.From(d.source)
	return e.Survey(ctx, remove)
}

// leftovers are the containers, volumes and networks of dead runs, which are removed together.
func (d *daemon) leftovers(ctx context.Context) (found []*leftover) {
	remove := sync.OnceValue(func() error {
		_, err := d.survey(ctx, true)
		return err
	})
	for _, name := range d.Leftovers {
		found = append(found, &leftover{Kind: "container", Path: name, remove: remove})
	}
	return found
}

// check is the container check of distkit doctor.
func (d *daemon) check(c *check) *check {
	switch {
	case d.asked && d.err == nil:
		return c.ok("%s", d.Daemon)
	case d.image == "":
		return c.info("no program has an image")
	}
	f := clustererr.Of(d.err, diagnostics.Failure{Phase: diagnostics.PhasePrepare})
	f.Op, f.Image = "start containers", d.image
	c.Diagnosis = diagnostics.Diagnose(f)
	return c.warn("%s", c.Diagnosis.Problem)
}
