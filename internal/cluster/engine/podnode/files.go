package podnode

import (
	"context"
	"io/fs"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// ReadFile implements engine.FileEngine.
func (e *Engine) ReadFile(ctx context.Context, d engine.Directory, name string) ([]byte, error) {
	return e.accessFile(ctx, d.Away, methodRead, fileRequest{Dir: d.Path, Name: name})
}

// WriteFile implements engine.FileEngine.
func (e *Engine) WriteFile(ctx context.Context, d engine.Directory, name string, data []byte, perm fs.FileMode) error {
	_, err := e.accessFile(ctx, d.Away, methodWrite, fileRequest{d.Path, name, data, perm})
	return err
}

func (e *Engine) accessFile(ctx context.Context, at *engine.Away, method string, r fileRequest) ([]byte, error) {
	if at == nil {
		return nil, errNoPlace
	}
	p, err := e.pod(at.Pod)
	if err != nil {
		return nil, err
	}
	data, err := call[[]byte](ctx, p.control, method, r)
	return data, p.gone("reach a file in a pod", err)
}

// upload sends the files of a Directory's Copy to the pod, once for all its nodes. In the
// entries that it returns, the Source of a regular file is its hash.
func (p *pod) upload(ctx context.Context, sources map[string]string) ([]nodefiles.Entry, error) {
	entries, err := nodefiles.List(sources)
	if err != nil {
		return nil, err
	}
	for i, e := range entries {
		if e.Mode.IsRegular() {
			f, err := p.copy(ctx, e.Source)
			if err != nil {
				return nil, err
			}
			entries[i].Source = f.Hash
		}
	}
	return entries, nil
}

// prepare is the agent's side of Engine.Prepare.
func (a *agent) prepare(ctx context.Context, r prepareRequest) (_ nothing, err error) {
	for i, e := range r.Copy {
		if e.Mode.IsRegular() {
			if r.Copy[i].Source, err = a.received(ctx, e.Source); err != nil {
				return nothing{}, err
			}
		}
	}
	if err := a.engine.Prepare(ctx, r.Directory); err != nil {
		return nothing{}, err
	}
	return nothing{}, nodefiles.Copy(ctx, r.Directory.Path, r.Copy)
}
