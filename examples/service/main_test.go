package main

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/distkit/dist"
)

func TestMain(m *testing.M) { os.Exit(dist.Main(withBinary{m})) }

// withBinary compiles the binary that the Dockerfile copies. A build stage FROM golang would make this
// unnecessary, but needs a registry, and cannot use Go's build cache.
type withBinary struct{ *testing.M }

func (m withBinary) Run() int {
	build := exec.Command("go", "build", "-buildvcs=false", "-trimpath", "-o", "bin/service", ".")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux")
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build the service: %v\n%s", err, out)
		return 1
	}
	return m.M.Run()
}
