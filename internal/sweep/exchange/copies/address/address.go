// Package address finds the servers in the address of a database or a service, and replaces them with others. It dials and resolves
// nothing.
//
// An address means what its driver takes it for. If that is in doubt, or cannot be said with the address of a proxy, it is refused.
// examples/ownserver/addresses compares this package with the drivers' own parsers.
//
// No error quotes the address, since one that cannot be read may have its password anywhere.
package address

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// A Server is where a client connects.
type Server struct {
	Kind    string // "postgres", "redis" and so on; "server" if the address does not say
	Network string // "tcp", "tcp4", "tcp6" or "unix"
	Address string // as for net.Dial

	// NeedsName says that the client may start TLS, and would then have sent the server's name, which the address of a proxy lacks.
	// Only a connection shows whether it does; see [Server.NameError].
	NeedsName bool
}

// A Proxy returns the address, on the same network, through which a client should reach a server. The file of a Unix socket has to
// keep its name. A TCP address should keep its host if the server [IsLocal], so that certificates still match.
type Proxy func(Server) (string, error)

// IsLocal reports whether the server is reached without leaving this machine.
func (s Server) IsLocal() bool {
	host, _, _ := net.SplitHostPort(s.Address)
	ip, _ := netip.ParseAddr(host)
	return s.Network == "unix" || strings.EqualFold(host, "localhost") || ip.IsLoopback()
}

const unknownKind = "server"

var (
	errNoPort   = errors.New("cannot read the address, or it lacks a port: pass a URL, a DSN of libpq or MySQL, host:port, or the absolute path of a Unix socket")
	errHost     = errors.New("a host in the address is neither a name nor an IP address: correct it, or escape the special characters of the password")
	errPort     = errors.New("a port in the address is not a number from 1 to 65535: correct it, or escape the special characters of the password")
	errNoServer = errors.New("the address names a file, and a database without a server has no exchanges: sweep the same code on PostgreSQL or MySQL")
)

var urlPrefix = lazy.Regexp(`^([A-Za-z][A-Za-z0-9+.-]*)://`)

// Redirect returns an address that means the same as the given one, except that its servers are reached through a proxy.
func Redirect(address string, proxy Proxy) (string, error) {
	dsn, isMySQL := splitMySQL(address)
	switch {
	case strings.TrimSpace(address) == "":
		return "", errors.New("the address is empty: if it comes from an environment variable, set that")
	case keyword().MatchString(address):
		return redirectKeywords(address, proxy)
	case isMySQL:
		return redirectMySQL(dsn, proxy)
	case urlPrefix().MatchString(address):
		return redirectURL(address, proxy)
	case strings.HasPrefix(address, "file:"), address == ":memory:":
		return "", errNoServer
	case strings.HasPrefix(address, "unix:"): // as gRPC and go-redis have it
		target, err := redirectSocketPath(strings.TrimPrefix(address, "unix:"), proxy)
		return "unix:" + target, err
	case filepath.IsAbs(address):
		return redirectSocket(address, proxy)
	}
	return redirectHosts(address, endpoint{kind: unknownKind}, proxy)
}

// redirectSocket redirects a plain path. To MySQL's driver, one with a single slash is a database on its default server.
func redirectSocket(path string, proxy Proxy) (string, error) {
	if strings.LastIndexByte(path, '/') == 0 {
		if info, err := os.Stat(path); err != nil || info.Mode().Type() != os.ModeSocket {
			return "", errors.New("the address is a path without a socket: start its server, or for MySQL put tcp(127.0.0.1:3306) before the database")
		}
	}
	return proxy(Server{Kind: unknownKind, Network: "unix", Address: path})
}

// An endpoint is what an address says about its servers, apart from their hosts and ports.
type endpoint struct {
	kind        string
	defaultPort string // "" if there is none
	tls         tlsUse
}

// redirectHosts redirects a list of host:port with commas.
func redirectHosts(list string, e endpoint, proxy Proxy) (string, error) {
	hosts := strings.Split(list, ",")
	for i, text := range hosts {
		server, err := e.server(splitHost(text))
		if err != nil {
			return "", err
		}
		if hosts[i], err = e.redirect(server, proxy); err != nil {
			return "", err
		}
	}
	return strings.Join(hosts, ","), nil
}

// splitHost splits host:port, of which either may be missing.
func splitHost(text string) (host, port string) {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return strings.Trim(text, "[]"), ""
	}
	return host, port
}

var hostName = lazy.Regexp(`^[\pL\w.-]*$`)

// server returns a TCP server. host and port may be "".
func (e endpoint) server(host, port string) (Server, error) {
	if port == "" && e.defaultPort == "" {
		return Server{}, errNoPort
	}
	if _, notIP := netip.ParseAddr(host); notIP != nil && !hostName().MatchString(host) {
		return Server{}, errHost
	}
	port, err := parsePort(cmp.Or(port, e.defaultPort))
	return Server{Kind: e.kind, Network: "tcp", Address: net.JoinHostPort(cmp.Or(host, "localhost"), port)}, err
}

// parsePort returns a port without leading zeros.
func parsePort(text string) (string, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || n == 0 {
		return "", errPort
	}
	return strconv.FormatUint(n, 10), nil
}
