//go:build !linux

package external

import (
	"context"
	"runtime"

	"github.com/distkit/dist/runtime/diagnostics"
)

func (e *Engine) connect(context.Context, Source) (*connection, error) {
	return nil, failed("start the engine "+e.name, &Problem{
		Code: diagnostics.EnginePlatform, Text: "engines of containers and pods do not run on " + runtime.GOOS + ": run these tests on Linux",
	})
}
