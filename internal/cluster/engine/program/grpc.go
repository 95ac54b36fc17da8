package program

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"

	"golang.org/x/net/http2/hpack"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/protocol/h2"
)

// maxFrame is what a peer may send that was told nothing else.
const maxFrame = 16 << 10

// The states of a server: grpc.health.v1.HealthCheckResponse.ServingStatus.
var serving = []string{"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"}

// Status codes of gRPC that a health service may answer.
const (
	grpcNotFound      = "5"
	grpcUnimplemented = "12"
)

// askGRPC calls grpc.health.v1.Health/Check for the server as a whole. It returns nil for SERVING.
// It uses no library for gRPC or HTTP/2; the package comment says why.
//
// It tries TLS if the server accepts the connection but gives no answer in plain text.
func (c *check) askGRPC(ctx context.Context, addr, port string) error {
	var plainErr error
	if c.ready.Cert == "" {
		conn, err := c.dial(ctx, addr)
		if err != nil {
			return err
		}
		conn.Write(healthRequest("http", c.authority(addr))) // if it fails, so does the read
		a, err := readAnswer(conn, conn)
		conn.Close()
		if plainErr = judgeHealth(a, err, addr, port); err == nil || ctx.Err() != nil {
			return plainErr
		}
	}
	err := c.overTLS(ctx, addr, "h2", healthRequest("https", c.authority(addr)), func(response io.Reader) error {
		plainErr = nil
		a, err := readAnswer(response, io.Discard) // servers answer without waiting for acknowledgements
		return judgeHealth(a, err, addr, port)
	})
	switch {
	case plainErr == nil:
		return err
	case errors.As(err, new(*engine.Error)), errors.As(err, new(noTLS)):
		return fmt.Errorf("%w; then %v", plainErr, err) // the probe cannot be built, or there is no TLS, so plain text decides
	}
	return fmt.Errorf("%w; without TLS: %v", err, plainErr)
}

// judgeHealth returns nil if the results of readAnswer say SERVING.
func judgeHealth(a *answer, err error, addr, port string) error {
	switch {
	case errors.Is(err, errHTTP1):
		return hopeless{fmt.Errorf("%s speaks HTTP/1, not gRPC; if it is an HTTP server, say ready = { http = %q }", addr, port)}
	case err != nil:
		return fmt.Errorf("%s: %w", addr, plain(err))
	}
	status, ok := a.header["grpc-status"]
	switch {
	case !ok && a.header[":status"] != "200":
		return fmt.Errorf("HTTP %s from a server that does not speak gRPC", terse(a.header[":status"]))
	case !ok:
		return errors.New("it answers HTTP/2, but not gRPC")
	case status == grpcUnimplemented:
		return hopeless{fmt.Errorf("the server does not have the service grpc.health.v1.Health; register it, or say ready = { tcp = %q }", port)}
	case status != "0":
		message, err := url.PathUnescape(a.header["grpc-message"])
		if err != nil {
			message = a.header["grpc-message"]
		}
		return fmt.Errorf("gRPC status %s: %.200q", statusText(status), message)
	}
	state, err := healthStatus(a.body)
	if err != nil {
		return err
	}
	if state != "SERVING" {
		return errors.New(state)
	}
	return nil
}

func statusText(code string) string {
	if name, ok := map[string]string{
		"1": "CANCELLED", "2": "UNKNOWN", "4": "DEADLINE_EXCEEDED", grpcNotFound: "NOT_FOUND", "7": "PERMISSION_DENIED",
		"8": "RESOURCE_EXHAUSTED", "13": "INTERNAL", "14": "UNAVAILABLE", "16": "UNAUTHENTICATED",
	}[code]; ok {
		return name
	}
	return terse(code)
}

// healthRequest returns everything that the client sends before the answer. It asks for the
// service "", which is the server as a whole.
func healthRequest(scheme, authority string) []byte {
	var block bytes.Buffer
	enc := hpack.NewEncoder(&block)
	for _, f := range []hpack.HeaderField{
		{Name: ":method", Value: "POST"}, {Name: ":scheme", Value: scheme}, {Name: ":path", Value: "/grpc.health.v1.Health/Check"},
		{Name: ":authority", Value: authority}, {Name: "content-type", Value: "application/grpc"}, {Name: "te", Value: "trailers"},
		{Name: "user-agent", Value: "dist"},
	} {
		enc.WriteField(f)
	}
	return slices.Concat(
		[]byte(h2.Preface),
		h2.Frame{Kind: h2.Settings}.Encode(),
		h2.Frame{Kind: h2.Headers, Flags: h2.EndHeaders, Stream: callStream, Body: block.Bytes()}.Encode(),
		h2.Frame{Kind: h2.Data, Flags: h2.EndStream, Stream: callStream, Body: make([]byte, 5)}.Encode(), // not compressed, of length 0
	)
}

// callStream is the stream of the only call on a connection.
const callStream = 1

// An answer is the server's: headers and trailers, and the messages.
type answer struct {
	header map[string]string
	body   []byte
}

var (
	errHTTP1   = errors.New("HTTP/1")
	errNotGRPC = errors.New("it does not speak gRPC")
)

// readFrame reads the next frame, and no byte beyond it.
func readFrame(in io.Reader) (h2.Frame, error) {
	for read := []byte(nil); ; { // a block of headers may take several frames
		head := make([]byte, h2.HeaderSize)
		if _, err := io.ReadFull(in, head); err != nil {
			return h2.Frame{}, fmt.Errorf("the connection ended before the answer: %w", plain(err))
		}
		if bytes.HasPrefix(head, []byte("HTTP/")) {
			return h2.Frame{}, errHTTP1
		}
		if h2.PayloadSize(head) > maxFrame {
			return h2.Frame{}, errNotGRPC
		}
		payload := make([]byte, h2.PayloadSize(head))
		if _, err := io.ReadFull(in, payload); err != nil {
			return h2.Frame{}, fmt.Errorf("the connection ended within the answer: %w", plain(err))
		}
		read = append(append(read, head...), payload...)
		switch f, _, err := h2.Read(read); err {
		case nil:
			return f, nil
		case h2.ErrInvalid:
			return h2.Frame{}, errNotGRPC
		}
	}
}

// readAnswer reads frames until the stream of the call has ended.
func readAnswer(conn io.Reader, acks io.Writer) (*answer, error) {
	a := &answer{header: make(map[string]string)}
	dec := hpack.NewDecoder(4096, func(f hpack.HeaderField) { a.header[f.Name] = f.Value })
	dec.SetMaxStringLength(maxAnswer)
	in := io.LimitReader(conn, 1<<20)
	for {
		f, err := readFrame(in)
		if err != nil {
			return nil, err
		}
		switch f.Kind {
		case h2.Settings, h2.Ping:
			if f.Flags&h2.Ack == 0 {
				ack := h2.Frame{Kind: f.Kind, Flags: h2.Ack}
				if f.Kind == h2.Ping {
					ack.Body = f.Body
				}
				if _, err := acks.Write(ack.Encode()); err != nil {
					return nil, plain(err)
				}
			}
		case h2.GoAway:
			if len(f.Body) >= 8 && binary.BigEndian.Uint32(f.Body[4:]) != 0 {
				return nil, fmt.Errorf("it ends the connection (HTTP/2 error %d)", binary.BigEndian.Uint32(f.Body[4:]))
			}
		case h2.Reset:
			if f.Stream == callStream && len(f.Body) == 4 {
				return nil, fmt.Errorf("it ends the call (HTTP/2 error %d)", binary.BigEndian.Uint32(f.Body))
			}
		case h2.Data:
			if f.Stream == callStream {
				a.body = append(a.body, f.Body...)
			}
		case h2.Headers:
			_, err := dec.Write(f.Body)
			if err = cmp.Or(err, dec.Close()); err != nil {
				return nil, fmt.Errorf("the server sends HTTP/2 headers that cannot be decoded: %w", err)
			}
		}
		if (f.Kind == h2.Data || f.Kind == h2.Headers) && f.Stream == callStream && f.Flags&h2.EndStream != 0 {
			return a, nil
		}
	}
}

// healthStatus reads the response message: an enum as field 1, absent if it is
// 0.
func healthStatus(body []byte) (string, error) {
	if len(body) < 5 || body[0] != 0 || uint64(binary.BigEndian.Uint32(body[1:])) > uint64(len(body)-5) {
		return "", fmt.Errorf("the health service's answer cannot be read: % x", body[:min(len(body), 32)])
	}
	msg := body[5 : 5+binary.BigEndian.Uint32(body[1:])]
	state := uint64(0)
	for len(msg) > 0 {
		tag, n := binary.Uvarint(msg)
		if n <= 0 {
			return "", errors.New("the health service's answer cannot be read")
		}
		msg = msg[n:]
		value, n := binary.Uvarint(msg)
		if tag&7 != 0 || n <= 0 { // only varints are known of this message
			break
		}
		msg = msg[n:]
		if tag>>3 == 1 {
			state = value
		}
	}
	if state < uint64(len(serving)) {
		return serving[state], nil
	}
	return "status " + strconv.FormatUint(state, 10), nil
}
