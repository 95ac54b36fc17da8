package counter

import (
	"context"
	"log"
	"net"
	"os"
	"testing"

	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/distkit/dist"
)

func TestMain(m *testing.M) { os.Exit(dist.Main(withServer{m})) }

// withServer has what TestMain used to do. Nodes do not run it.
type withServer struct{ *testing.M }

func (m withServer) Run() int {
	stop := startServer()
	defer stop()
	return m.M.Run()
}

// addr is the address of the server that the tests without a cluster share.
var addr string

// sharedServer ignores that server's goroutine, which is not a leak.
var sharedServer = goleak.IgnoreAnyFunction("google.golang.org/grpc.(*Server).Serve")

// startServer starts that server in this process.
func startServer() (stop func()) {
	dir, err := os.MkdirTemp("", "counter")
	if err != nil {
		log.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	addr = ln.Addr().String()
	ctx, cancel := context.WithCancel(context.Background())
	go (&Server{Dir: dir}).Serve(ctx, ln)
	return func() {
		cancel()
		os.RemoveAll(dir)
	}
}

// add makes one call, on a connection of its own.
func add(ctx context.Context, addr string, r *AddRequest) (*AddResponse, error) {
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return NewCounterClient(conn).Add(ctx, r)
}
