package gobuild

import (
	"context"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/prebuilt"
)

// OrPrebuilt returns the executable of compile or, in a pod of distkit search, the one that was shipped there.
func (b *Builder) OrPrebuilt(ctx context.Context, compile func(context.Context) (*Executable, error)) (*Executable, error) {
	if prebuilt.InUse() {
		path, err := prebuilt.Program(b.Program.Name, b.Program.Package)
		if err != nil {
			return &Executable{}, b.BuildError(nil, err)
		}
		return find(&config.Program{Name: b.Program.Name, Command: []string{path}}, b.Options)
	}
	x, err := compile(ctx)
	if err != nil {
		return x, err
	}
	if err := prebuilt.AddProgram(b.Program.Name, b.Program.Package, x.Path); err != nil {
		return x, b.Fail("copy program "+b.Program.Name+" for the pods", err)
	}
	return x, nil
}
