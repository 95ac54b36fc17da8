//go:build unix

package clustertest

import (
	"errors"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Diagnosis returns the diagnosis that err is or would become, or nil.
func Diagnosis(err error) *diagnostics.Diagnosis {
	if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok {
		return d
	}
	if e, ok := errors.AsType[*engine.Error](err); ok {
		return diagnostics.Diagnose(e.Failure)
	}
	return nil
}

// Code returns the code of err's [Diagnosis], or "".
func Code(err error) diagnostics.Code {
	if d := Diagnosis(err); d != nil {
		return d.Code
	}
	return ""
}

// Diagnosed returns the text that a user would see for err.
func Diagnosed(err error) string {
	if d := Diagnosis(err); d != nil {
		return d.Error()
	}
	return err.Error()
}
