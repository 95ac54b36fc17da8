package external

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/stamp"
)

// A found is a cached result of find, with the files that determined it. Every test binary with a container waits for find, and
// asking the go command takes 20 ms even if nothing has changed. Another compiler or proxy builds the same engine, so neither
// invalidates the result.
type found struct {
	Path   string // relative to the cache file, since the cache directory may have several names
	Time   time.Time
	Inputs stamp.Set
}

// foundTime is how long a found is used. gobuild.Build removes executables that it has not been
// asked for in a day.
const foundTime = 12 * time.Hour

// getenv returns a variable of the go command.
func (s Source) getenv(name string) string {
	for _, kv := range slices.Backward(s.Env) {
		if value, ok := strings.CutPrefix(kv, name+"="); ok {
			return value
		}
	}
	return ""
}

// foundFile returns the path of the cache file. It is among the cached builds, and is removed with the old builds. The path is ""
// if there is no cache directory.
func (s Source) foundFile(name string) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	key := []string{s.Dir, wire.ModuleVersion()}
	for _, variable := range []string{"GOFLAGS", "GOWORK", "GOENV", "GOOS", "GOARCH"} {
		key = append(key, s.getenv(variable))
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", key))
	return filepath.Join(cache, "dist", "build", fmt.Sprintf("%s-found-%x", name, sum[:10]), "found.json")
}

// recall returns the executable that was found before, or "" if it may be out of date.
func (s Source) recall(name string) string {
	var f found
	file := s.foundFile(name)
	text, err := os.ReadFile(file)
	if err != nil || json.Unmarshal(text, &f) != nil || time.Since(f.Time).Abs() > foundTime || !f.Inputs.Unchanged() {
		return ""
	}
	path := filepath.Join(filepath.Dir(file), f.Path)
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}

// remember caches a result for recall. If that fails, the go command is asked again next time.
func (s Source) remember(ctx context.Context, name string, x *gobuild.Executable, begin time.Time) {
	file := s.foundFile(name)
	mains, err := s.list(ctx)
	if file == "" || err != nil {
		return
	}
	inputs := append(slices.Clone(x.Inputs), s.getenv("GOWORK"), s.getenv("GOENV"))
	if dir, err := os.UserConfigDir(); err == nil {
		inputs = append(inputs, filepath.Join(dir, "go", "env"))
	}
	for _, m := range mains {
		inputs = append(inputs, m.GoMod)
	}
	for dir, below := s.Dir, ""; dir != below; dir, below = filepath.Dir(dir), dir { // these files may be created later
		inputs = append(inputs, filepath.Join(dir, "go.mod"), filepath.Join(dir, "go.work"), filepath.Join(dir, "vendor", "modules.txt"))
	}
	path, err := filepath.Rel(filepath.Dir(file), x.Path)
	if err != nil {
		return
	}
	f := found{path, begin, stamp.Take(inputs, begin)}
	if text, err := json.Marshal(f); err == nil && f.Inputs != nil && os.MkdirAll(filepath.Dir(file), 0o700) == nil {
		os.WriteFile(file, text, 0o600)
	}
}
