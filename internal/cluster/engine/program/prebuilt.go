package program

import (
	"context"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/prebuilt"
)

// orPrebuilt returns the executable of compile or, in a pod of distkit search, the one that was shipped there.
func (b *build) orPrebuilt(ctx context.Context, compile func(context.Context) (*Executable, error)) (*Executable, error) {
	if prebuilt.InUse() {
		path, err := prebuilt.Program(b.p.Name, b.p.Package)
		if err != nil {
			return &Executable{}, b.buildError(nil, err)
		}
		return find(&config.Program{Name: b.p.Name, Command: []string{path}}, b.o)
	}
	x, err := compile(ctx)
	if err != nil {
		return x, err
	}
	if err := prebuilt.AddProgram(b.p.Name, b.p.Package, x.Path); err != nil {
		return x, b.fail("copy program "+b.p.Name+" for the pods", err)
	}
	return x, nil
}
