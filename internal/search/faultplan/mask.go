package faultplan

import (
	"slices"

	"github.com/distkit/dist/internal/text/secret"
)

// This file keeps secrets out of saved plans, which users commit. Code that reads a masked text compares it with secret.Same.

// Masked returns the file as it is written. It counts as edited only if f does.
func (f File) Masked() File {
	masked := f
	masked.Plan = f.Plan.Masked()
	masked.Failure = secret.MaskAll(f.Failure)
	masked.Identity = f.Identity.Masked()
	if f.Checksum != "" && f.Checksum == f.Sum() {
		masked.Checksum = masked.Sum()
	}
	return masked
}

// Masked returns the plan without the secrets in its choices. Steps have none: package message keeps them out of its labels.
func (p Plan) Masked() Plan {
	p.Choices = slices.Clone(p.Choices)
	for i, c := range p.Choices {
		p.Choices[i].Value = secret.MaskAll(c.Value)
		p.Choices[i].Code = secret.MaskAll(c.Code)
	}
	return p
}
