package main

import (
	"context"
	"errors"
	"path"
	"runtime"
	"strings"

	"github.com/moby/moby/client"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// platformVariable chooses the platform of the user's images, as it does for the docker command. It does not apply to the relay,
// whose image is made of this executable.
const platformVariable = "DOCKER_DEFAULT_PLATFORM"

// parsePlatform reads a value such as "linux/amd64", "linux/arm/v7" or "amd64". It returns nil for "". It leaves reporting an
// invalid value to the daemon.
func parsePlatform(value string) *ocispec.Platform {
	if value == "" {
		return nil
	}
	system, rest, hasBoth := strings.Cut(strings.ToLower(value), "/")
	switch {
	case hasBoth:
	case system == "linux":
		rest = runtime.GOARCH
	default:
		system, rest = "linux", system
	}
	arch, variant, _ := strings.Cut(rest, "/")
	switch arch { // images use Go's names
	case "x86_64", "x86-64":
		arch = "amd64"
	case "aarch64":
		arch = "arm64"
	}
	return &ocispec.Platform{OS: system, Architecture: arch, Variant: variant}
}

// formatPlatform returns a platform as BuildKit spells it.
func formatPlatform(p *ocispec.Platform) string { return path.Join(p.OS, p.Architecture, p.Variant) }

// platforms returns the platform of the run as the list that pulls and builds take.
func (r *run) platforms() []ocispec.Platform {
	if r.platform == nil {
		return nil
	}
	return []ocispec.Platform{*r.platform}
}

// errOtherPlatform says that the daemon has an image, but not for the platform of the run.
var errOtherPlatform = errors.New("the image is for another platform")

// findImage inspects an image for the platform of the run. With errOtherPlatform, it returns the image that the daemon has instead.
func (r *run) findImage(ctx context.Context, name string) (client.ImageInspectResult, error) {
	image, err := r.client.ImageInspect(ctx, name)
	if err != nil || r.platform == nil || image.Architecture == r.platform.Architecture {
		return image, err
	}
	if image.Descriptor == nil {
		return image, errOtherPlatform
	}
	// The containerd image store has several platforms under one name, and describes the machine's own unless it is asked.
	variant, err := r.client.ImageInspect(ctx, name, client.ImageInspectWithPlatform(r.platform))
	switch {
	case isUnreachable(err):
		return image, err
	case err != nil: // the platform is missing, or the daemon is older than API 1.49
		return image, errOtherPlatform
	}
	variant.ID = image.ID // containers are created from the id of the whole image
	return variant, nil
}
