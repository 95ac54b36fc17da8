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
	arch, variant = normalize(arch, variant)
	return &ocispec.Platform{OS: system, Architecture: arch, Variant: variant}
}

// normalize returns the one spelling of an architecture and its variant, by the rules of containerd, which the daemon follows.
func normalize(arch, variant string) (string, string) {
	if variant != "" && !strings.HasPrefix(variant, "v") {
		variant = "v" + variant
	}
	switch arch { // images use Go's names
	case "i386":
		return "386", ""
	case "x86_64", "x86-64":
		arch = "amd64"
	case "aarch64":
		arch = "arm64"
	case "armhf":
		return "arm", "v7"
	case "armel":
		return "arm", "v6"
	}
	switch arch + "/" + variant {
	case "amd64/v1", "arm64/v8", "arm64/v8.0":
		variant = ""
	case "arm/":
		variant = "v7"
	}
	return arch, variant
}

// isFor reports whether an image is for a platform. Many images do not state their variant, and the daemon runs those for any.
func isFor(image client.ImageInspectResult, p *ocispec.Platform) bool {
	arch, variant := normalize(image.Architecture, image.Variant)
	return arch == p.Architecture && (variant == p.Variant || image.Variant == "")
}

// platformOf returns the platform that an image states.
func platformOf(image client.ImageInspectResult) *ocispec.Platform {
	return &ocispec.Platform{OS: image.Os, Architecture: image.Architecture, Variant: image.Variant}
}

// formatPlatform returns a platform as BuildKit spells it.
func formatPlatform(p *ocispec.Platform) string { return path.Join(p.OS, p.Architecture, p.Variant) }

// platforms returns a platform as the list that pulls and builds take. nil stands for the daemon's own.
func platforms(p *ocispec.Platform) []ocispec.Platform {
	if p == nil {
		return nil
	}
	return []ocispec.Platform{*p}
}

// errOtherPlatform says that the daemon has an image, but not for the platform that is needed.
var errOtherPlatform = errors.New("the image is for another platform")

// findImage inspects an image for a platform, or with nil for any. With errOtherPlatform, it returns the image that the daemon has instead.
func (r *run) findImage(ctx context.Context, name string, p *ocispec.Platform) (client.ImageInspectResult, error) {
	image, err := r.client.ImageInspect(ctx, name)
	if err != nil || p == nil || isFor(image, p) {
		return image, err
	}
	if image.Descriptor == nil {
		return image, errOtherPlatform
	}
	// The containerd image store has several platforms under one name, and describes the machine's own unless it is asked.
	variant, err := r.client.ImageInspect(ctx, name, client.ImageInspectWithPlatform(p))
	switch {
	case isUnreachable(err):
		return image, err
	case err != nil: // the platform is missing, or the daemon is older than API 1.49
		return image, errOtherPlatform
	}
	variant.ID = image.ID // containers are created from the id of the whole image
	return variant, nil
}
