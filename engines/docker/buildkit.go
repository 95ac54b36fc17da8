package main

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	controlapi "github.com/moby/buildkit/api/services/control"
	"github.com/moby/buildkit/session"
	"github.com/moby/buildkit/session/auth"
	"github.com/moby/buildkit/session/filesync"
	"github.com/tonistiigi/fsutil"
	fstypes "github.com/tonistiigi/fsutil/types"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

// buildWithBuildKit builds as "docker build" does. The daemon fetches the files and credentials that it
// needs through a session, and applies .dockerignore itself.
//
// It uses BuildKit's own API. With the daemon's API, a registry's image would take precedence over a local image.
func (r *run) buildWithBuildKit(ctx context.Context, src source, args map[string]*string, log *buildLog) (id string, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s, err := r.startSession(ctx, src, cancel)
	if err != nil {
		return "", err
	}
	defer s.Close()
	conn, err := grpc.NewClient("passthrough:///daemon", grpc.WithTransportCredentials(insecure.NewCredentials()), // the dialer handles TLS
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return r.client.DialHijack(ctx, "/grpc", "h2c", nil)
		}))
	if err != nil {
		return "", err
	}
	defer conn.Close()
	control := controlapi.NewControlClient(conn)

	request := &controlapi.SolveRequest{
		Ref: rand.Text(), Session: s.ID(), Frontend: "dockerfile.v0", Cache: new(controlapi.CacheOptions),
		FrontendAttrs: map[string]string{"filename": filepath.Base(src.dockerfile), "image-resolve-mode": "local"},
		Exporters:     []*controlapi.Exporter{{Type: "moby"}}, ExporterDeprecated: "moby", // the daemon's image store
	}
	for name, value := range args {
		request.FrontendAttrs["build-arg:"+name] = *value
	}
	if r.platform != nil {
		request.FrontendAttrs["platform"] = formatPlatform(r.platform)
	}
	followed := make(chan struct{})
	go func() {
		defer close(followed)
		follow(ctx, control, request.Ref, log)
	}()
	response, err := control.Solve(ctx, request)
	if err == nil {
		cancel(nil)
	}
	// The last output of a failed step may still be on its way.
	defer time.AfterFunc(copyTime, func() { cancel(nil) }).Stop()
	if <-followed; err == nil {
		return response.ExporterResponse["containerimage.digest"], nil
	}
	if cause := context.Cause(ctx); status.Code(err) == codes.Canceled && cause != nil {
		return "", cause
	}
	if status.Code(err) == codes.Unavailable {
		return "", fmt.Errorf("%w: %s", syscall.ECONNRESET, status.Convert(err).Message())
	}
	return "", errors.New(status.Convert(err).Message())
}

// startSession offers the daemon the files of a build. fail is called if the daemon cannot be reached.
func (r *run) startSession(ctx context.Context, src source, fail func(error)) (_ *session.Session, err error) {
	dirs := make(filesync.StaticDirSource)
	for name, dir := range map[string]string{"context": src.dir, "dockerfile": filepath.Dir(src.dockerfile)} {
		if dirs[name], err = ownedByRoot(dir); err != nil {
			return nil, err
		}
	}
	// With the same key as last time, only the files that have changed are sent.
	s, err := session.NewSession(ctx, fmt.Sprintf("%x", sha256.Sum256([]byte(r.labels[labelHere]+src.dir+src.dockerfile))))
	if err != nil {
		return nil, err
	}
	s.Allow(filesync.NewFSSyncProvider(dirs))
	s.Allow(logins{})
	go func() {
		if err := s.Run(ctx, func(ctx context.Context, protocol string, meta map[string][]string) (net.Conn, error) {
			return r.client.DialHijack(ctx, "/session", protocol, meta)
		}); err != nil {
			fail(err)
		}
	}()
	return s, nil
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

// logins gives BuildKit the credentials that "docker login" has stored. The daemon exchanges them for tokens itself.
type logins struct{ auth.UnimplementedAuthServer }

func (l logins) Register(server *grpc.Server) { auth.RegisterAuthServer(server, l) }

func (logins) Credentials(_ context.Context, request *auth.CredentialsRequest) (*auth.CredentialsResponse, error) {
	login, _ := credentials(request.Host) // the image may be public
	if login.IdentityToken != "" {
		return &auth.CredentialsResponse{Secret: login.IdentityToken}, nil
	}
	return &auth.CredentialsResponse{Username: login.Username, Secret: login.Password}, nil
}

// follow reports the progress of a build, whose steps run in parallel, and records the step that failed in the log. It returns
// when the build has ended or ctx is done.
func follow(ctx context.Context, control controlapi.ControlClient, ref string, log *buildLog) {
	updates, err := control.Status(ctx, &controlapi.StatusRequest{Ref: ref})
	steps := make(map[string]*step) // by digest
	for err == nil {
		var update *controlapi.StatusResponse
		update, err = updates.Recv()
		for _, v := range update.GetVertexes() {
			if steps[v.Digest] == nil {
				steps[v.Digest] = &step{name: v.Name}
			}
			if v.Started != nil {
				log.progress(v.Name)
			}
			// A failure cancels the other steps.
			if v.Error != "" && log.culprit == nil && !strings.HasSuffix(v.Error, context.Canceled.Error()) {
				log.culprit = steps[v.Digest]
			}
		}
		for _, output := range update.GetLogs() {
			if step := steps[output.Vertex]; step != nil {
				step.write(string(output.Msg))
				log.progress(step.name)
			}
		}
	}
}
