package generator

import (
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/generator/vet"
)

func TestCannotSimulateIgnoresEnvironment(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, config.FileName), []byte("[program.kv]\npackage = \"example.com/kv\"\n"))
	t.Setenv("DIST_PROGRAM_KV_PACKAGE", "example.com/kv@v1.0.0")
	cfg, err := config.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, version := cfg.Programs["kv"].Source(); version == "" {
		t.Fatal("the variable did not override the package")
	}
	var test vet.Test
	test.Requirement.Simulate = true
	if msg := (&projectConfig{config: cfg}).cannotSimulate(&test, "kv"); msg != "" {
		t.Error(msg)
	}
}
