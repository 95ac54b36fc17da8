package recording

import (
	"context"
	"encoding/json"
	goruntime "runtime"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/manager"
)

// A machineFacts is what facts.json says.
type machineFacts struct {
	Time       time.Time      `json:"time"`
	Go         string         `json:"go"`
	OS         string         `json:"os"`
	Arch       string         `json:"arch"`
	CPUs       int            `json:"cpus"`
	GOMAXPROCS int            `json:"gomaxprocs"`
	Race       bool           `json:"race"`
	Cover      string         `json:"cover"`
	Limits     []string       `json:"limits"`
	Unknown    []string       `json:"unknown,omitempty"`
	CI         string         `json:"ci"`
	File       string         `json:"file"` // distributed.toml
	Settings   []factsSetting `json:"settings"`
}

// A factsSetting is a key of the configuration as the first test that failed
// had it.
type factsSetting struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	Source string `json:"source"`
}

// hidden is written in the place of what may be a secret.
const hidden = `"(not kept)"`

// describeMachine writes facts.json. Of the environment it has what sets a
// key of the configuration, and of programs' environments nothing.
func describeMachine(c *config.Config, store *artifacts.Store) {
	f := machineFacts{
		Time: time.Now(), Go: goruntime.Version(), OS: goruntime.GOOS, Arch: goruntime.GOARCH, CPUs: goruntime.NumCPU(), GOMAXPROCS: goruntime.GOMAXPROCS(0),
		Race: manager.RaceEnabled, Cover: testing.CoverMode(), CI: c.CI, File: c.File,
	}
	limits, missing := diagnostics.Survey(context.Background())
	for _, l := range limits {
		f.Limits = append(f.Limits, l.String())
	}
	f.Unknown = missing
	for _, s := range c.Settings() {
		if strings.HasPrefix(s.Key, "program.") && (strings.HasSuffix(s.Key, ".env") || strings.HasSuffix(s.Key, ".args")) {
			s.Value = hidden
		}
		f.Settings = append(f.Settings, factsSetting{s.Key, s.Value, s.Source})
	}
	if b, err := json.MarshalIndent(f, "", "  "); err == nil {
		store.Write("facts.json", append(secret.MaskFields(b, "value"), '\n'))
	}
}
