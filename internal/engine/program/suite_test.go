package program

import (
	"os"
	"path/filepath"
	"testing"
)

func TestBinariesOfOneBuildHaveDistinctNames(t *testing.T) {
	var packages []*SuitePackage
	for _, path := range []string{"example.com/kv/v2", "example.com/kv/v2/api/v1", "example.com/kv/v2/cmd/kv", "v2"} {
		packages = append(packages, &SuitePackage{Path: path})
	}
	batch, others := distinctBinaries(packages)
	if batch["kv.test"] != packages[0] || batch["v1.test"] != packages[1] || batch["v2.test"] != packages[3] || len(others) != 1 {
		t.Errorf("got %v, and %v for later", batch, others)
	}
}

func TestSavedArchivesMustExist(t *testing.T) {
	archive := filepath.Join(t.TempDir(), "a=b c")
	importcfg := []byte("packagefile fmt=" + archive + "\n")
	if allExist(importcfg) || allExist(nil) {
		t.Error("an archive that Go has trimmed is taken")
	}
	if err := os.WriteFile(archive, nil, 0o600); err != nil || !allExist(importcfg) {
		t.Error("an archive is not found:", err)
	}
}
