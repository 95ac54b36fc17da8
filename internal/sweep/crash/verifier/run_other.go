//go:build !linux

package verifier

import (
	"context"
	"errors"
)

// Run fails: only Linux has mount namespaces.
func Run(context.Context, Job) (Result, error) { return Result{}, errors.ErrUnsupported }
