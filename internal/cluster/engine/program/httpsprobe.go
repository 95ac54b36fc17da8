//go:build ignore

// This program speaks TLS for a readiness check, so that test binaries need not link crypto/tls.
// See https.go, which embeds it. It may import only the standard library.
//
// Its arguments are the server's name, the protocol for ALPN, the files of the client's certificate
// and key, and the request in hexadecimal. Standard input and output are the
// connection to the server. On standard error it writes one line, and then the response. The line is
// empty unless TLS failed: then it has a cause, as returned by function cause, a space, and the error.
package main

import (
	"bufio"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
)

// stdio has the only methods of a net.Conn that a client calls before Close.
type stdio struct{ net.Conn }

func (stdio) Read(b []byte) (int, error)  { return os.Stdin.Read(b) }
func (stdio) Write(b []byte) (int, error) { return os.Stdout.Write(b) }

func main() {
	response, err := send(os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5])
	if err != nil {
		fmt.Fprintln(os.Stderr, cause(err), err)
		return
	}
	fmt.Fprintln(os.Stderr)
	io.Copy(os.Stderr, response)
}

// alertCertificateRequired is from RFC 8446, section 6.
const alertCertificateRequired = tls.AlertError(116)

// cause names the failures that overTLS in https.go acts on, since only this program has their types.
func cause(err error) string {
	var header tls.RecordHeaderError
	var remote *net.OpError
	switch {
	case errors.As(err, &header) && header.Conn != nil: // set only if the first record is not TLS
		return "no-tls"
	case errors.As(err, &remote) && remote.Err.Error() == alertCertificateRequired.Error(): // a received alert has an unexported type
		return "certificate-required"
	}
	return "other"
}

func send(server, protocol, certFile, keyFile, request string) (io.Reader, error) {
	// Test servers have self-signed certificates, and the request has no secret.
	config := &tls.Config{ServerName: server, InsecureSkipVerify: true, NextProtos: strings.Fields(protocol)}
	if certFile != "" {
		cert, err := tls.LoadX509KeyPair(certFile, keyFile)
		if err != nil {
			return nil, fmt.Errorf("read ready.cert and ready.key: %w", err)
		}
		// The field Certificates would withhold a certificate whose issuer the server does not list, and so hide that cause.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil }
	}
	conn := tls.Client(stdio{}, config)
	if _, err := io.Copy(conn, hex.NewDecoder(strings.NewReader(request))); err != nil {
		return nil, err
	}
	response := bufio.NewReader(conn)
	_, err := response.Peek(1) // TLS 1.3 refuses a client only after the handshake
	return response, err
}
