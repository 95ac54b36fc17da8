package simbuild

import "testing"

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
