package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"strings"

	controlapi "github.com/moby/buildkit/api/services/control"
	"github.com/moby/buildkit/session"
	"github.com/moby/buildkit/session/auth"
	"github.com/moby/buildkit/session/filesync"
	"github.com/moby/moby/api/types/build"
	"github.com/moby/moby/client"
	"github.com/tonistiigi/fsutil"
	fstypes "github.com/tonistiigi/fsutil/types"
	"google.golang.org/grpc"
)

// buildWithBuildKit builds as "docker build" does. The daemon fetches the files and credentials that
// it needs through a session, and applies .dockerignore itself.
func (r *run) buildWithBuildKit(ctx context.Context, src source, options client.ImageBuildOptions, log *buildLog) (id string, err error) {
	dirs := make(filesync.StaticDirSource)
	for name, dir := range map[string]string{"context": src.dir, "dockerfile": filepath.Dir(src.dockerfile)} {
		if dirs[name], err = ownedByRoot(dir); err != nil {
			return "", err
		}
	}
	// With the same key as last time, only the files that have changed are sent.
	s, err := session.NewSession(ctx, fmt.Sprintf("%x", sha256.Sum256([]byte(r.labels[labelHere]+src.dir+src.dockerfile))))
	if err != nil {
		return "", err
	}
	defer s.Close()
	s.Allow(filesync.NewFSSyncProvider(dirs))
	s.Allow(logins{})
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if err := s.Run(ctx, func(ctx context.Context, protocol string, meta map[string][]string) (net.Conn, error) {
			return r.client.DialHijack(ctx, "/session", protocol, meta)
		}); err != nil {
			cancel(err)
		}
	}()

	options.Version, options.SessionID, options.RemoteContext = build.BuilderBuildKit, s.ID(), "client-session"
	options.Dockerfile = filepath.Base(src.dockerfile)
	steps := steps{log: log, byDigest: make(map[string]*step)}
	id, err = r.requestBuild(ctx, nil, options, steps.update)
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	return id, err
}

// ownedByRoot returns the files of a directory, with the owner that COPY gives them.
func ownedByRoot(dir string) (fsutil.FS, error) {
	files, err := fsutil.NewFS(dir)
	if err != nil {
		return nil, err
	}
	return fsutil.NewFilterFS(files, &fsutil.FilterOpt{Map: func(_ string, stat *fstypes.Stat) fsutil.MapResult {
		stat.Uid, stat.Gid = 0, 0
		return fsutil.MapResultKeep
	}})
}

// logins gives BuildKit what "docker login" has stored. The daemon trades that for tokens itself.
type logins struct{ auth.UnimplementedAuthServer }

func (l logins) Register(server *grpc.Server) { auth.RegisterAuthServer(server, l) }

func (logins) Credentials(_ context.Context, request *auth.CredentialsRequest) (*auth.CredentialsResponse, error) {
	login, _ := credentials(request.Host) // the image may be public
	if login.IdentityToken != "" {
		return &auth.CredentialsResponse{Secret: login.IdentityToken}, nil
	}
	return &auth.CredentialsResponse{Username: login.Username, Secret: login.Password}, nil
}

// steps follows a build whose steps run in parallel, and leaves the one that failed in the log.
type steps struct {
	log      *buildLog
	byDigest map[string]*step
}

func (s steps) update(m message) {
	var encoded []byte
	var status controlapi.StatusResponse
	if m.ID != "moby.buildkit.trace" || json.Unmarshal(m.Aux, &encoded) != nil || status.UnmarshalVT(encoded) != nil {
		return
	}
	for _, v := range status.Vertexes {
		if s.byDigest[v.Digest] == nil {
			s.byDigest[v.Digest] = &step{name: v.Name}
		}
		if v.Started != nil {
			s.log.progress(v.Name)
		}
		// A failure cancels the other steps.
		if v.Error != "" && s.log.culprit == nil && !strings.HasSuffix(v.Error, context.Canceled.Error()) {
			s.log.culprit = s.byDigest[v.Digest]
		}
	}
	for _, output := range status.Logs {
		if step := s.byDigest[output.Vertex]; step != nil {
			step.write(string(output.Msg))
			s.log.progress(step.name)
		}
	}
}
