package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
)

// podmanHealthcheck returns the HEALTHCHECK of an image, which Podman leaves out of Docker's API.
func (r *run) podmanHealthcheck(ctx context.Context, id string) (*dockerspec.HealthcheckConfig, error) {
	var image struct{ Healthcheck *dockerspec.HealthcheckConfig }
	if err := getJSON(ctx, r.client, "/v4.0.0/libpod/images/"+strings.TrimPrefix(id, "sha256:")+"/json", &image); err != nil {
		return nil, unreachable(fmt.Errorf("ask Podman for the HEALTHCHECK of %s: %w", id, err))
	}
	return image.Healthcheck, nil
}

// byVolume groups entries by the directory that Podman must extract them at, and renames them to match. In a container that is
// not running, extracting at the root reaches none of the volumes.
func (r *run) byVolume(ctx context.Context, n *directory, id string, entries []entry) map[string][]entry {
	byDir := make(map[string][]entry)
	for _, e := range entries {
		dir := ""
		for _, m := range n.mounts {
			if within(m.Target, "/"+e.Name) && len(m.Target) > len(dir) {
				dir = m.Target
			}
		}
		e.Name = "." + ("/" + e.Name)[len(dir):]
		dir = cmp.Or(dir, "/")
		byDir[dir] = append(byDir[dir], e)
	}
	// Podman fills a volume from the image, and sets its owner, when it prepares the first start, and only if the volume is
	// empty. Attaching triggers that now. If attaching fails, the start will fail too, and report why.
	if !n.running {
		if streams, err := r.attach(ctx, id, false); err == nil {
			streams.Close()
		}
	}
	return byDir
}
