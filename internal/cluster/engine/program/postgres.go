package program

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// PostgreSQL accepts connections while it starts or recovers from a crash, and refuses each with
// an error. So a connection to its port is followed by a startup message, as pg_isready sends it.
// See https://www.postgresql.org/docs/current/protocol-flow.html.
const (
	pgStartup          = "\x00\x03\x00\x00user\x00postgres\x00\x00" // protocol 3.0, after the length
	pgCannotConnectNow = "57P03"

	// pgSilence is how long a server may stay silent before it is assumed not to be PostgreSQL.
	pgSilence = attempt * 3 / 4
)

// isPostgres reports whether PostgreSQL is likely to listen at an address of the node.
func (s *Spec) isPostgres(addr string) bool {
	if s.Program.Image != "" {
		return strings.HasSuffix(addr, ":5432")
	}
	return filepath.Base(s.Executable.Path) == "postgres"
}

// askPostgres is like connect, but also fails if the server answers that it cannot accept sessions now.
func (c *check) askPostgres(ctx context.Context, addr string) error {
	conn, err := c.dial(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.SetReadDeadline(time.Now().Add(pgSilence))
	conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(4+len(pgStartup))), pgStartup...))
	if tcp, ok := conn.(*net.TCPConn); ok {
		tcp.CloseWrite() // another kind of server need not wait for more
	}
	if refusal := readPostgres(conn); refusal != "" {
		return fmt.Errorf("%s: PostgreSQL says: %s", addr, refusal)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%s: %w", addr, errNoAnswer)
	}
	return nil
}

// readPostgres returns the text of a "cannot connect now" error, and "" for any other answer: a
// server that asks for a password or does not know the user is up.
func readPostgres(r io.Reader) (refusal string) {
	var head [5]byte // the type, and the length, which includes itself
	if _, err := io.ReadFull(r, head[:]); err != nil || head[0] != 'E' {
		return ""
	}
	body, _ := io.ReadAll(io.LimitReader(r, min(int64(binary.BigEndian.Uint32(head[1:]))-4, maxAnswer)))
	fields := strings.Split(string(body), "\x00") // each begins with its type
	if !slices.Contains(fields, "C"+pgCannotConnectNow) {
		return ""
	}
	for _, field := range fields {
		if message, ok := strings.CutPrefix(field, "M"); ok {
			return terse(message) + " (" + pgCannotConnectNow + ")"
		}
	}
	return pgCannotConnectNow
}
