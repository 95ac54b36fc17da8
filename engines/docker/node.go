package main

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"

	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine/plugin"
)

// A directory is what a node has of its own: volumes, which all its containers share, and the
// container that has run last.
type directory struct {
	plugin.Directory
	mounts []mount.Mount

	mu        sync.Mutex
	filled    bool           // its volumes have what they begin with
	container string         // its id; "": there is none yet
	command   plugin.Command // that it was made for
	running   bool
	added     map[string]string // files to write before the next start, if they are missing
}

// Prepare implements plugin.Backend.
func (r *run) Prepare(ctx context.Context, d plugin.Directory) error {
	if err := r.Discard(ctx, d.Dir); err != nil {
		return err
	}
	image, err := r.client.ImageInspect(ctx, d.Image)
	if err != nil {
		return fmt.Errorf("look at the image of %s: %w", filepath.Base(d.Dir), err)
	}
	targets := []string{d.Dir}
	if image.Config != nil {
		targets = slices.AppendSeq(targets, maps.Keys(image.Config.Volumes))
	}
	n := &directory{Directory: d}
	for _, target := range targets {
		n.mounts = append(n.mounts, mount.Mount{
			Type: mount.TypeVolume, Source: fmt.Sprintf("%s-%d", r.name, r.seq.Add(1)), Target: target,
			VolumeOptions: &mount.VolumeOptions{Labels: r.labels},
		})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dirs[d.Dir] = n
	return nil
}

// Discard implements plugin.Backend.
func (r *run) Discard(ctx context.Context, dir string) error {
	r.mu.Lock()
	n := r.dirs[dir]
	delete(r.dirs, dir)
	r.mu.Unlock()
	if n == nil {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.container != "" {
		if err := r.removeContainer(ctx, n.container); err != nil {
			return err
		}
	}
	var all errorGroup
	for _, m := range n.mounts {
		all.do(func() error { return r.removeVolume(ctx, m.Source) })
	}
	return all.wait()
}

func (r *run) directory(dir string) (*directory, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.dirs[dir]; n != nil {
		return n, nil
	}
	return nil, lost(dir)
}

// lost says that an earlier program has had what there was of a node.
func lost(dir string) error {
	return &plugin.Problem{
		Code: diagnostics.EngineGone,
		Text: "the data of " + filepath.Base(dir) + " were removed when the program that starts containers was killed, or crashed",
	}
}

// Run implements plugin.Backend.
func (r *run) Run(ctx context.Context, c plugin.Command) (plugin.Process, error) {
	n, err := r.directory(c.Dir)
	if err != nil {
		return nil, err
	}
	if c.Addr != "" && !r.yard.gave(c.Addr) {
		return nil, lost(c.Dir)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if c.Beside && n.running {
		return r.exec(ctx, n.container, c)
	}
	if c.Beside {
		id, err := r.create(ctx, n, c)
		if err != nil {
			return nil, err
		}
		remove := func() { r.removeContainer(context.Background(), id) }
		p, err := r.start(ctx, id, c, remove)
		if err != nil {
			remove()
			return nil, err
		}
		return p, nil
	}
	var anchored errorGroup
	anchored.do(func() error { return r.anchor(ctx, c) })
	// A container that starts again has all that it has written, in volumes or not.
	if n.container == "" || !reflect.DeepEqual(n.command, c) {
		if n.container != "" {
			if err := r.removeContainer(ctx, n.container); err != nil {
				return nil, err
			}
			n.container = ""
		}
		if n.container, err = r.create(ctx, n, c); err != nil {
			return nil, err
		}
		n.command = c
	}
	if err := anchored.wait(); err != nil {
		return nil, err
	}
	if err := r.writeAdded(ctx, n); err != nil {
		return nil, fmt.Errorf("write the files of %s: %w", filepath.Base(c.Dir), err)
	}
	p, err := r.start(ctx, n.container, c, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.running = false
	})
	if err != nil {
		return nil, err
	}
	n.running = true
	return p, nil
}

// create makes a container, with its files.
func (r *run) create(ctx context.Context, n *directory, c plugin.Command) (string, error) {
	config := &container.Config{
		Hostname: filepath.Base(c.Dir), Image: c.Image, Env: c.Env, User: c.User, Labels: r.labels, AttachStdout: true, AttachStderr: true,
	}
	if c.Path != "" {
		config.Entrypoint = []string{c.Path}
	}
	if len(c.Args) > 0 {
		config.Cmd = c.Args
	}
	if c.Beside {
		config.WorkingDir = c.Dir
	}
	var addr netip.Addr
	if c.Addr != "" {
		var err error
		if addr, err = netip.ParseAddr(c.Addr); err != nil {
			return "", err
		}
	}
	id, err := r.make(ctx, config, &container.HostConfig{Mounts: n.mounts}, addr)
	if err != nil {
		return "", err
	}
	if err := r.fill(ctx, n, id); err != nil {
		r.removeContainer(context.WithoutCancel(ctx), id)
		return "", fmt.Errorf("write the files of %s: %w", filepath.Base(c.Dir), err)
	}
	return id, nil
}

// fill writes the files that a new container is to have. Those in volumes are written once: they
// are the node's from then on.
func (r *run) fill(ctx context.Context, n *directory, container string) error {
	files := make(map[string]string)
	for name, text := range n.Files {
		if !strings.HasPrefix(name, "/") {
			name = n.Dir + "/" + name
		}
		if !n.filled || !n.inVolume(name) {
			files[name] = text
		}
	}
	if n.filled && len(files) == 0 {
		return nil
	}
	content, err := archive(n.Dir, files)
	if err == nil {
		_, err = r.client.CopyToContainer(ctx, container, client.CopyToContainerOptions{DestinationPath: "/", Content: content})
	}
	n.filled = n.filled || err == nil
	return err
}

func (n *directory) inVolume(path string) bool {
	return slices.ContainsFunc(n.mounts, func(m mount.Mount) bool { return strings.HasPrefix(path, m.Target+"/") })
}

// AddFiles has the node's next start write those files that it lacks.
func (r *run) AddFiles(_ context.Context, d plugin.Directory) error {
	n, err := r.directory(d.Dir)
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.added = d.Files
	return nil
}

// writeAdded writes the missing files of AddFiles. As in fill, they replace what the image has
// outside volumes.
func (r *run) writeAdded(ctx context.Context, n *directory) error {
	missing := make(map[string]string)
	for name, text := range n.added {
		if !strings.HasPrefix(name, "/") {
			name = n.Dir + "/" + name
		}
		_, exists := n.Files[name]
		if n.inVolume(name) {
			_, err := r.client.ContainerStatPath(ctx, n.container, client.ContainerStatPathOptions{Path: name})
			if exists = err == nil; !exists && !errdefs.IsNotFound(err) {
				return err
			}
		}
		if !exists {
			missing[name] = text
		}
	}
	if len(missing) > 0 {
		content, err := archive(n.Dir, missing)
		if err == nil {
			_, err = r.client.CopyToContainer(ctx, n.container, client.CopyToContainerOptions{DestinationPath: "/", Content: content})
		}
		if err != nil {
			return err
		}
		maps.Copy(missing, n.Files)
		n.Files = missing // for later containers
	}
	n.added = nil
	return nil
}

// make makes a container that has an address in the network of the run, if that is valid.
func (r *run) make(ctx context.Context, config *container.Config, host *container.HostConfig, addr netip.Addr) (id string, err error) {
	options := client.ContainerCreateOptions{Config: config, HostConfig: host}
	if addr.IsValid() {
		host.NetworkMode = container.NetworkMode(r.name)
		options.NetworkingConfig = &network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{
			r.name: {IPAMConfig: &network.EndpointIPAMConfig{IPv4Address: addr}, MacAddress: hardware(addr)},
		}}
	}
	r.making.RLock()
	defer r.making.RUnlock()
	if r.closed {
		return "", errors.New("the run has ended")
	}
	whole, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTime)
	defer cancel()
	made, err := r.client.ContainerCreate(whole, options)
	if err != nil {
		return "", refused(err)
	}
	if ctx.Err() != nil {
		r.removeContainer(whole, made.ID)
		return "", ctx.Err()
	}
	return made.ID, nil
}

// hardware is the MAC address of a container. It is the same after each start, as that of a machine:
// others remember it, and Podman would choose another one and tell nobody.
func hardware(addr netip.Addr) network.HardwareAddr {
	return append(network.HardwareAddr{0x02, 0x42}, addr.AsSlice()...)
}

func refused(err error) error {
	return &plugin.Problem{Code: diagnostics.EngineStart, Text: reason(err)}
}

// archive has a directory, and files by their paths. The user of the image, whose number nobody
// here knows, may read and write these: there is nobody else in the container.
func archive(dir string, files map[string]string) (*bytes.Buffer, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: dir[1:] + "/", Mode: 0o1777}); err != nil {
		return nil, err
	}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: path[1:], Mode: 0o666, Size: int64(len(files[path]))}); err != nil {
			return nil, err
		}
		if _, err := w.Write([]byte(files[path])); err != nil {
			return nil, err
		}
	}
	return &b, w.Close()
}
