package runner

import (
	"context"
	"io/fs"
	"path/filepath"
	"reflect"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// A directory is the data directory of a program's node. Only commands of the supervisor use it.
type directory struct {
	node        Node
	preparedFor *config.Program // nil: it has to be emptied
	view        config.View     // what the templates of its files saw
	wiped       bool            // its node has been replaced, and must not get its predecessor's snapshot
}

// prepare gives the directory what a program needs there. It never removes or overwrites what the
// test has put there.
func (d *directory) prepare(ctx context.Context, spec program.Spec) (err error) {
	if err := d.refresh(ctx, spec); err != nil {
		return err
	}
	switch {
	case d.preparedFor == spec.Program:
		return nil
	case d.preparedFor != nil:
		err = d.prepareSuccessor(ctx, spec)
	case d.node.Late && d.node.Site.Local():
		err = d.prepareSeeded(ctx, spec)
	default:
		if disk := d.node.Disk; disk != nil {
			if err := disk.Close(); err != nil {
				return clustererr.Prepare("unmount the disk of "+d.node.Name, d.node.Dir, err)
			}
		}
		err = d.prepareFirst(ctx, spec)
	}
	if err == nil {
		d.preparedFor, d.view = spec.Program, spec.View
	}
	return err
}

// refresh gives the files that the directory already has the addresses of the nodes that have moved since.
func (d *directory) refresh(ctx context.Context, spec program.Spec) error {
	if d.preparedFor == nil || len(d.preparedFor.Texts) == 0 || reflect.DeepEqual(d.view, spec.View) {
		return nil
	}
	spec.Program = d.preparedFor
	err := program.Refresh(ctx, d.node.Site.Engine, spec, d.view)
	if err == nil {
		d.view = spec.View
	}
	return err
}

// wipe empties the directory, and prepares it. A disk's server moves to the new directory, and keeps its hit counts and the
// names that it has seen.
func (d *directory) wipe(ctx context.Context, spec program.Spec) error {
	d.preparedFor, d.wiped = nil, true
	err := program.Prepare(ctx, d.node.Site.Engine, spec)
	if err == nil {
		d.preparedFor, d.view = spec.Program, spec.View
	}
	return err
}

// prepareSuccessor is for a program that takes over the data of another, and so runs no init.
func (d *directory) prepareSuccessor(ctx context.Context, spec program.Spec) error {
	p := *spec.Program
	if len(p.Files)+len(p.Copy) == 0 && (p.User == d.preparedFor.User || p.Image != "") {
		return nil
	}
	p.Init = nil
	spec.Program, spec.Keep = &p, true
	return program.Prepare(ctx, d.node.Site.Engine, spec)
}

// prepareSeeded is for a late node, which may have files and disk faults already. If it fails, it
// removes what it has added: commands such as initdb refuse the remains of an earlier attempt.
func (d *directory) prepareSeeded(ctx context.Context, spec program.Spec) error {
	seeded := make(map[string]bool)
	filepath.WalkDir(d.node.Dir, func(path string, _ fs.DirEntry, _ error) error {
		seeded[path] = true
		return nil
	})
	spec.Keep = true
	err := program.Prepare(ctx, d.node.Site.Engine, spec)
	if err != nil {
		filepath.WalkDir(d.node.Dir, func(path string, _ fs.DirEntry, _ error) error {
			if !seeded[path] {
				nodefiles.RemoveAll(path)
			}
			return nil
		})
	}
	return err
}
