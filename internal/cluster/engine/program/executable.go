package program

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/inputs"
)

// An Executable is what the nodes of a program run: a file, or an image.
type Executable struct {
	gobuild.Executable // for an image, Path is empty and Key is the image's id

	Ports  []int    // that the image says its program listens on
	Health []string // the HEALTHCHECK of an image, as a command; nil: it has none
	Copied string   // changes with the sources of the program's copy, and its other inputs at run time; "" if it has none
}

// An ImageFunc gets an image that is not there, and describes it.
type ImageFunc func(ctx context.Context, name string) (*Executable, error)

// Build is like [gobuild.Build], but also gets images, builds the program's readiness probe, and adds the inputs that the
// program has at run time. getImage is called only if the program names an image.
func Build(ctx context.Context, p *config.Program, o gobuild.Options, getImage ImageFunc) (*Executable, error) {
	x, err := executable(ctx, p, o, getImage)
	list, listErr := runInputs(p, o.Dir)
	if x != nil && len(list) > 0 {
		x.Inputs, x.Copied = slices.Concat(x.Inputs, list), list.Stamp(o.Getenv)
	}
	return x, cmp.Or(err, listErr)
}

// executable is Build without the inputs that the program has at run time.
func executable(ctx context.Context, p *config.Program, o gobuild.Options, getImage ImageFunc) (*Executable, error) {
	if err := BuildProbe(ctx, &p.Ready, o.Root); err != nil {
		return &Executable{}, err
	}
	if p.Image != "" {
		return image(ctx, p, getImage)
	}
	x, err := gobuild.Build(ctx, p, o)
	if x == nil {
		return nil, err
	}
	return &Executable{Executable: *x}, err
}

// image is Build for an image.
func image(ctx context.Context, p *config.Program, getImage ImageFunc) (*Executable, error) {
	x, err := getImage(ctx, p.Image)
	if e, ok := errors.AsType[*engine.Error](err); ok {
		e.Name, e.Image = p.Name, p.Image
	}
	if x != nil && p.Dockerfile == "" && !strings.Contains(p.Image, "@") { // a tag can move, a digest cannot
		x.Inputs = append(x.Inputs, inputs.Unknown)
	}
	return x, err
}
