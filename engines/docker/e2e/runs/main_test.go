//go:build linux

// Package runs tests containers from the outside: what is left when a run ends, and what users are told. It runs
// the tests in testdata/runs.
package runs

import (
	"os"
	"testing"

	"github.com/distkit/dist/internal/testenv/e2e"
)

// The executables that the tests run. Their directories are relative to this module.
var (
	tests   = e2e.Tests("testdata/runs")
	engine  = e2e.Command(".")
	distkit = e2e.Command("../../cmd/distkit")
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }
