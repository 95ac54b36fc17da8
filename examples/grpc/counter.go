// Package counter is a small gRPC service that knows nothing of dist. Its tests had a TestMain and
// goroutine leak checks before cluster_test.go was added. The .pb.go files come from
//
//	protoc --go_out=. --go_opt=paths=source_relative --go-grpc_out=. --go-grpc_opt=paths=source_relative counter.proto
package counter

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"google.golang.org/grpc"
)

// A Server keeps each counter in a file of Dir. The files survive the process, but not a power failure.
type Server struct {
	UnimplementedCounterServer
	Dir string

	mu sync.Mutex
}

// Serve serves on ln until ctx ends.
func (s *Server) Serve(ctx context.Context, ln net.Listener) error {
	g := grpc.NewServer()
	RegisterCounterServer(g, s)
	defer context.AfterFunc(ctx, g.Stop)()
	return g.Serve(ln)
}

// Add implements CounterServer.
func (s *Server) Add(_ context.Context, r *AddRequest) (*AddResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	file := filepath.Join(s.Dir, url.PathEscape(r.GetName())+".count")
	var value int64
	text, err := os.ReadFile(file)
	if err == nil {
		value, err = strconv.ParseInt(string(text), 10, 64)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	value += r.GetDelta()
	if err := os.WriteFile(file+".new", fmt.Append(nil, value), 0o600); err != nil {
		return nil, err
	}
	if err := os.Rename(file+".new", file); err != nil {
		return nil, err
	}
	slog.Info("added", "name", r.GetName(), "value", value)
	return &AddResponse{Value: value}, nil
}
