package cluster

import (
	"context"
	"io/fs"
	"path/filepath"

	"github.com/distkit/dist/internal/nodefiles"
	"github.com/distkit/dist/runtime/program"
)

// prepare gives the node's directory what the program needs there. It never removes or
// overwrites what the test has put there.
func (r *runsProgram) prepare(ctx context.Context) (err error) {
	spec := r.spec()
	switch {
	case r.prepared == spec.Program:
	case r.prepared != nil:
		err = r.prepareSuccessor(ctx, spec)
	case r.n.group.Late && spec.Program.Image == "" && spec.Away == nil:
		err = r.prepareSeeded(ctx, spec)
	default:
		err = r.prepareEmpty(ctx, spec)
	}
	if err == nil {
		r.prepared = spec.Program
	}
	return err
}

func (r *runsProgram) prepareEmpty(ctx context.Context, spec program.Spec) error {
	if r.n.disk != nil {
		if err := r.n.disk.Close(); err != nil {
			return prepareError("give back the disk of "+r.n.name, r.n.dir, err)
		}
	}
	return program.Prepare(ctx, r.engine, spec)
}

// prepareSuccessor is for a program that takes over the data of another, and so runs no init.
func (r *runsProgram) prepareSuccessor(ctx context.Context, spec program.Spec) error {
	p := *spec.Program
	if len(p.Files)+len(p.Copy) == 0 && (p.User == r.prepared.User || p.Image != "") {
		return nil
	}
	p.Init = nil
	spec.Program, spec.Keep = &p, true
	return program.Prepare(ctx, r.engine, spec)
}

// prepareSeeded is for a late node, which may have files and disk faults already. If it fails, it
// removes what it has added: commands such as initdb refuse the remains of an earlier attempt.
func (r *runsProgram) prepareSeeded(ctx context.Context, spec program.Spec) error {
	seeded := make(map[string]bool)
	filepath.WalkDir(r.n.dir, func(path string, _ fs.DirEntry, _ error) error {
		seeded[path] = true
		return nil
	})
	spec.Keep = true
	err := program.Prepare(ctx, r.engine, spec)
	if err != nil {
		filepath.WalkDir(r.n.dir, func(path string, _ fs.DirEntry, _ error) error {
			if !seeded[path] {
				nodefiles.RemoveAll(path)
			}
			return nil
		})
	}
	return err
}
