package address

import (
	"cmp"
	"database/sql"
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file decides what the settings of a PostgreSQL address mean. They are read as pgx does, which follows libpq:
// https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-CONNSTRING. If the binary has lib/pq, they are also read as that
// does, since nothing tells which driver will get the address.

const postgres = "postgres"

// Drivers lists the drivers of database/sql. It is a variable for tests, since a driver cannot be unregistered.
var Drivers = sql.Drivers

func hasPQ() bool { return slices.Contains(Drivers(), "postgres") }

// settings are the parameters of a connection, by their keywords.
type settings map[string]string

// environment returns the settings that matter here from libpq's variables.
func environment() settings {
	s := make(settings)
	for _, key := range strings.Fields("host hostaddr port service servicefile sslmode sslrootcert sslnegotiation sslsni sslcertmode") {
		if value := os.Getenv("PG" + strings.ToUpper(key)); value != "" {
			s[key] = value
		}
	}
	s["channel_binding"] = os.Getenv("PGCHANNELBINDING")
	return s
}

// merge returns the union of some settings, of which the later ones prevail, even if they are empty.
func merge(layers ...settings) settings {
	all := make(settings)
	for _, layer := range layers {
		maps.Copy(all, layer)
	}
	return all
}

// redirectPostgres returns the settings that have to change. given are those of the address for pgx, and givenToPQ those for
// lib/pq, or nil if that rejects it.
func redirectPostgres(given, givenToPQ settings, proxy Proxy) (settings, error) {
	env := environment()
	service, err := merge(env, given).service()
	if err != nil {
		return nil, err
	}
	s := merge(env, service, given)
	servers, err := s.servers()
	if err != nil {
		return nil, err
	}
	e, prefersTLS := endpoint{kind: postgres, tls: s.tls()}, s.prefersTLS()
	if hasPQ() && givenToPQ != nil {
		pq, err := readAsPQ(env, givenToPQ, servers)
		if err != nil {
			return nil, err
		}
		if tls := pq.tls(); tls.name > e.tls.name {
			e.tls = tls
		}
		prefersTLS = prefersTLS && pq.prefersTLS()
	}

	var hosts, ports []string
	for _, server := range servers {
		target, err := e.redirect(server, proxy)
		if err != nil {
			return nil, err
		}
		host, port, _ := net.SplitHostPort(target)
		if server.Network == "unix" {
			host, port = filepath.Dir(target), strings.TrimPrefix(filepath.Base(target), socketPrefix)
		}
		hosts, ports = append(hosts, host), append(ports, port)
	}
	changes := settings{"host": strings.Join(hosts, ","), "port": strings.Join(ports, ",")}
	if prefersTLS && !slices.ContainsFunc(servers, func(s Server) bool { return s.Network == "unix" || !s.IsLocal() }) {
		changes["sslmode"] = "allow" // so the labels are readable, unless the server insists on TLS
	}
	return changes, nil
}

// readAsPQ returns all settings as lib/pq has them. It fails unless that driver would go to the same servers as pgx, and to their
// proxies instead once the address has changed.
func readAsPQ(env, given settings, servers []Server) (settings, error) {
	service, err := merge(env, given).service()
	if err != nil {
		return nil, err
	}
	if service["host"]+service["hostaddr"]+service["port"] != "" {
		return nil, errors.New("lib/pq prefers the host and the port of a service to those of a proxy: move them from the service file to the address")
	}
	if strings.Contains(env["host"]+env["port"], ",") {
		return nil, errors.New("lib/pq adds the lists in PGHOST and PGPORT to the address of a proxy: move them to the address")
	}
	s := merge(env, given, service)
	own, err := s.servers()
	if reachesNone := err == errHost || err == errPort; !reachesNone && !slices.Equal(own, servers) {
		return nil, errors.New("pgx and lib/pq would connect to different servers with this address: give each host its own port, and do not set the host or the port twice")
	}
	return s, nil
}

// socketPrefix precedes the port in the name of a server's socket.
const socketPrefix = ".s.PGSQL."

// servers returns those that the client tries, in order.
func (s settings) servers() (servers []Server, _ error) {
	if s["hostaddr"] != "" {
		return nil, errors.New("hostaddr would lead the client past the proxy: use host")
	}
	ports := strings.Split(s["port"], ",")
	for i, host := range strings.Split(s["host"], ",") {
		port, err := parsePort(cmp.Or(ports[min(i, len(ports)-1)], "5432"))
		server := Server{Kind: postgres, Network: "unix", Address: filepath.Join(host, socketPrefix+port)}
		switch {
		case host == "":
			err = errors.New("the address names no host, and drivers differ in their defaults: add one, or the directory of the server's socket")
		case err == nil && !filepath.IsAbs(host):
			server, err = endpoint{kind: postgres}.server(host, port)
		}
		if err != nil {
			return nil, err
		}
		servers = append(servers, server)
	}
	return servers, nil
}

// tls returns what the client does with the name of a host.
func (s settings) tls() tlsUse {
	mode := s["sslmode"]
	switch {
	case s["sslrootcert"] == "system":
		return tlsUse{verifiesName, "sslrootcert=system"}
	case mode == "verify-full":
		return tlsUse{verifiesName, "sslmode=verify-full"}
	case mode == "disable", slices.Contains([]string{"0", "f", "false", "no", "off"}, strings.ToLower(s["sslsni"])):
		return tlsUse{}
	case mode == "require", mode == "verify-ca":
		return tlsUse{sendsName, "sslmode=" + mode}
	}
	return tlsUse{name: maySendName}
}

// prefersTLS reports whether the client tries TLS first, but can do without. That is the default, except for lib/pq.
func (s settings) prefersTLS() bool {
	needsTLS := s["sslrootcert"] == "system" || s["sslnegotiation"] == "direct" || s["ssl"] == "true" ||
		s["channel_binding"] == "require" || s["sslcertmode"] == "require"
	return (s["sslmode"] == "prefer" || s["sslmode"] == "" && !hasPQ()) && !needsTLS
}
