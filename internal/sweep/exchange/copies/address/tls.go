package address

import (
	"fmt"
	"net"
	"net/netip"
)

// This file keeps a client from losing its server's name for TLS. The address of a proxy has that name only if the server is local.
// Without it, the client rejects the certificate, or a host that routes by the name (SNI) picks another server.

// A nameUse is what a client does with the host in its address. Each value needs the host more than those before it.
type nameUse int

const (
	ignoresName  nameUse = iota
	maySendName          // if the server offers TLS, or insists on it
	sendsName            // in each handshake, unless the host is an IP address
	verifiesName         // against the certificate
)

// A tlsUse is what an address says about TLS.
type tlsUse struct {
	name    nameUse
	setting string // the part of the address that says so, for errors
}

// redirect returns the address of the proxy for a server, unless the client cannot do without the server's own.
func (e endpoint) redirect(server Server, proxy Proxy) (string, error) {
	host, _, _ := net.SplitHostPort(server.Address)
	_, notIP := netip.ParseAddr(host)
	switch {
	case server.IsLocal():
	case e.tls.name == verifiesName:
		return "", fmt.Errorf("with %s, the client would reject the certificate of a remote host at the address of a proxy: %s",
			e.tls.setting, remedy(e.kind, "use sslmode=verify-ca and sslsni=0"))
	case notIP == nil:
	case e.tls.name == sendsName:
		return "", fmt.Errorf("with %s, the client would no longer send the name of a remote host (SNI) at the address of a proxy: %s",
			e.tls.setting, remedy(e.kind, withoutSNI))
	case e.tls.name == maySendName:
		server.NeedsName = true
	}
	return proxy(server)
}

// NameError returns the error for a client that has started TLS without a name, although the server [Server.NeedsName].
func (s Server) NameError() error {
	return fmt.Errorf("via: the client of %s has started TLS without the server's name (SNI), which the address of a proxy lacks: %s",
		s.Address, remedy(s.Kind, withoutSNI))
}

const withoutSNI = "add sslsni=0 if the server does not need it"

// remedy says how to give a client the name, and for PostgreSQL how to do without.
func remedy(kind, forPostgres string) string {
	const general = "pass only host:port to via, and set ServerName in the client's tls.Config"
	if kind == postgres {
		return general + ", or " + forPostgres
	}
	return general
}
