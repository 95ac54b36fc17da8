package relay

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange/copies/address"
)

// clientHello returns the first record of a real client.
func clientHello(t *testing.T, name string) []byte {
	client, server := net.Pipe()
	done := make(chan error)
	go func() { done <- tls.Client(client, &tls.Config{ServerName: name}).Handshake() }()
	b := make([]byte, maxOpening)
	n, err := server.Read(b)
	server.Close()
	if <-done; err != nil {
		t.Fatal(err)
	}
	return b[:n]
}

func TestHelloIsReadInPieces(t *testing.T) {
	for protocol, request := range map[string]string{
		"TLS":        "",
		"PostgreSQL": "\x00\x00\x00\x08\x04\xd2\x16\x2f",
	} {
		for name, lacks := range map[string]bool{"db.example": false, "127.0.0.1": true} { // an IP address is never sent
			sent := append([]byte(request), clientHello(t, name)...)
			var o opening
			for i := range sent {
				if got, want := o.lacksName(sent[i:i+1]), lacks && i == len(sent)-1; got != want {
					t.Fatalf("%s for %s: after %d of %d bytes, lacksName is %v", protocol, name, i+1, len(sent), got)
				}
			}
		}
	}
}

func TestHandshakeWithoutANameIsRefused(t *testing.T) {
	nameless := clientHello(t, "127.0.0.1")
	for name, test := range map[string]struct {
		needsName bool
		sent      []byte
		passes    bool
	}{
		"no name":        {true, nameless, false},
		"none is needed": {false, nameless, true},
		"a name":         {true, clientHello(t, "db.example"), true},
		"plain text":     {true, bytes.Repeat([]byte("SELECT 1;"), 100), true},
	} {
		t.Run(name, func(t *testing.T) {
			server, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer server.Close()
			var failure error
			r := New(Hooks{
				Open: func(address.Server, fault.Conn) fault.Filter {
					return func(fault.Direction, []byte) bool { return true }
				},
				Fail: func(err error) { failure = err },
			})
			defer r.Close()
			addr, err := r.Proxy(address.Server{Network: "tcp", Address: server.Addr().String(), NeedsName: test.needsName})
			if err != nil {
				t.Fatal(err)
			}
			client, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			accepted, err := server.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer accepted.Close()
			client.Write(test.sent)
			_, err = io.ReadFull(accepted, make([]byte, len(test.sent)))
			r.Close() // which waits for the hook
			explained := failure != nil && strings.Contains(failure.Error(), "set ServerName")
			if (err == nil) != test.passes || explained == test.passes {
				t.Errorf("the server's read: %v; the sweep's error: %v; want the bytes to pass: %v", err, failure, test.passes)
			}
		})
	}
}
