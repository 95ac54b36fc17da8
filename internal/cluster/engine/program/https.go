package program

import (
	"bufio"
	"cmp"
	"context"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/forkexec"
)

//go:embed httpsprobe.go
var probeSource []byte

// BuildProbe builds the helper program that r needs, if it needs one, so that the build does not
// count against the time to become ready. [Build] does this for a program. root is as in
// [Options]. The error is an *engine.Error, unless ctx ended.
func BuildProbe(ctx context.Context, r *config.Ready, root func() (string, error)) error {
	if r.HTTPS == "" && r.GRPC == "" {
		return nil
	}
	_, err := gobuild.Probe(ctx, probeSource, root)
	if r.HTTPS == "" && r.Cert == "" { // the server may not use TLS
		return ctx.Err()
	}
	return err
}

// askHTTPS is like askHTTP, over TLS.
func (c *check) askHTTPS(ctx context.Context, addr, path string) error {
	return c.overTLS(ctx, addr, "", []byte(httpRequest(c.authority(addr), path)), func(response io.Reader) error { return readHTTP(response, addr) })
}

// authority returns the host and port that a request to addr asks for.
func (c *check) authority(addr string) string {
	if c.ready.ServerName == "" {
		return addr
	}
	_, port, _ := net.SplitHostPort(addr)
	return net.JoinHostPort(c.ready.ServerName, port)
}

// overTLS sends a request without verifying the server's certificate, and returns the error of read. protocol is offered by ALPN
// unless it is empty. The connection is relayed through pipes, because a connection into a pod is not a socket that the probe
// could inherit.
func (c *check) overTLS(ctx context.Context, addr, protocol string, request []byte, read func(response io.Reader) error) error {
	conn, err := c.dial(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	probe, err := gobuild.Probe(ctx, probeSource, c.engine.Root)
	if err != nil && ctx.Err() == nil {
		return hopeless{err}
	}
	host, _, _ := net.SplitHostPort(c.authority(addr))
	var cmd *exec.Cmd
	var response *bufio.Reader
	for {
		cmd = exec.CommandContext(ctx, probe, host, protocol, c.ready.Cert, cmp.Or(c.ready.Key, c.ready.Cert), hex.EncodeToString(request))
		cmd.Stdin, cmd.Stdout = conn, conn
		pipe, err := cmd.StderrPipe()
		if err == nil {
			response, err = bufio.NewReader(pipe), forkexec.Start(cmd)
		}
		if err == nil {
			break
		}
		if !errors.Is(err, syscall.ETXTBSY) { // see run
			return fmt.Errorf("start the HTTPS probe: %w", err)
		}
		time.Sleep(minPause)
	}
	defer func() {
		cmd.Process.Kill()
		conn.Close() // Wait waits for the relay, too
		cmd.Wait()
	}()
	status, err := response.ReadString('\n')
	switch {
	case status == "\n":
		return read(response)
	case err != nil || ctx.Err() != nil:
		return fmt.Errorf("%s: %w", addr, errNoAnswer)
	}
	cause, message, _ := strings.Cut(status, " ")
	err = fmt.Errorf("%s: TLS failed: %s", addr, terse(message))
	switch cause {
	case "certificate-required":
		return hopeless{fmt.Errorf("%w: set ready.cert and ready.key", err)}
	case "no-tls":
		return noTLS{err}
	}
	if net.ParseIP(host) != nil { // RFC 6066 allows no address there
		return fmt.Errorf("%w; no server name (SNI) was sent: if the server needs one, set ready.server_name", err)
	}
	return err
}

// noTLS is the error of overTLS for a server that answers in another protocol.
type noTLS struct{ error }
