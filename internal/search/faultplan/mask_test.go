package faultplan

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/finding"
)

func TestFormatMasksSecrets(t *testing.T) {
	const url = "http://app:hunter@a/b?any=hunter"
	f := File{Plan: Plan{Seed: 1, Choices: []Choice{{Value: url, Code: url}}}, Failure: url}
	f.Identity = finding.Identity{Signature: url, Code: []string{url}, Detail: url}
	f.Checksum = f.Sum()

	saved, err := Parse("p", f.Format())
	if err != nil || strings.Contains(string(f.Format()), "hunter") {
		t.Fatalf("%v:\n%s", err, f.Format())
	}
	if saved.Checksum != saved.Sum() || !saved.Identity.Covers(f.Identity) {
		t.Errorf("the file counts as edited, or does not cover its failure:\n%s", f.Format())
	}
	if released, _ := Parse("p", f.format()); released.Checksum != released.Sum() {
		t.Error("an unmasked file counts as edited")
	}
}
