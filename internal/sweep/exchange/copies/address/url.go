package address

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// This file redirects URLs. Package url rejects a list of hosts, and would change how the other parts are escaped.

// A splitURL is scheme + "://" + user + hosts + path + query.
type splitURL struct {
	scheme string
	user   string // with its "@"
	hosts  string
	path   string
	query  string // from its "?" or "#"
}

func split(address string) (u splitURL) {
	u.scheme, address, _ = strings.Cut(address, "://")
	if i := strings.IndexAny(address, "?#"); i >= 0 {
		address, u.query = address[:i], address[i:]
	}
	if i := strings.IndexByte(address, '/'); i >= 0 {
		address, u.path = address[:i], address[i:]
	}
	at := strings.LastIndexByte(address, '@') + 1
	u.user, u.hosts = address[:at], address[at:]
	return u
}

func (u splitURL) String() string { return u.scheme + "://" + u.user + u.hosts + u.path + u.query }

// parameter returns the last value of a key in the query, as go-redis does. The client will report any that cannot be read.
func (u splitURL) parameter(key string) string {
	query, _, _ := strings.Cut(strings.TrimPrefix(u.query, "?"), "#")
	values, _ := url.ParseQuery(query)
	if all := values[key]; all != nil {
		return all[len(all)-1]
	}
	return ""
}

// schemes has those whose URLs need no port, or that verify the server's name.
var schemes = map[string]struct {
	kind, defaultPort string
	verifies          bool
}{
	"http": {"http", "80", false}, "https": {"http", "443", true},
	"ws": {"http", "80", false}, "wss": {"http", "443", true},
	"redis": {"redis", "6379", false}, "rediss": {"redis", "6379", true},
	"valkey": {"redis", "6379", false}, "valkeys": {"redis", "6379", true},
	"amqp": {"amqp", "5672", false}, "amqps": {"amqp", "5671", true},
	"nats": {"nats", "4222", false}, "tls": {"nats", "4222", true},
	"mysql": {"mysql", "3306", false}, "mariadb": {"mysql", "3306", false},
	"mongodb":   {"mongodb", "27017", false},
	"sqlserver": {"sqlserver", "1433", false},
}

// endpoint returns what the scheme and the query say about the servers.
func (u splitURL) endpoint() endpoint {
	scheme := strings.ToLower(u.scheme)
	known := schemes[scheme]
	e := endpoint{kind: cmp.Or(known.kind, unknownKind), defaultPort: known.defaultPort}
	if scheme == "postgres" || scheme == "postgresql" || strings.HasPrefix(scheme, "pgx") {
		return endpoint{kind: postgres} // its settings say the rest
	}
	if known.verifies {
		e.tls = tlsUse{verifiesName, scheme}
	} else if u.parameter("tls") == "true" {
		e.tls = tlsUse{verifiesName, "tls=true"}
	}
	skip := u.parameter("skip_verify")
	if skip == "true" || skip == "1" || u.parameter("tlsInsecure") == "true" {
		e.tls.name = min(e.tls.name, sendsName)
	}
	return e
}

var errUnescaped = errors.New(`drivers differ on where the URL's host begins: escape each "/", "?", "#" and "@" in its user, password, path and query`)

func redirectURL(address string, proxy Proxy) (_ string, err error) {
	u := split(address)
	scheme, e := strings.ToLower(u.scheme), u.endpoint()
	switch {
	case e.kind != "http" && u.user == "" && u.hosts != "" && strings.Contains(u.path+strings.SplitN(u.query, "=", 2)[0], "@"):
		return "", errUnescaped
	case e.kind == postgres:
		return redirectPostgresURL(u, proxy)
	case strings.HasSuffix(scheme, "+srv"):
		return "", fmt.Errorf("a %s URL names no server: list the hosts in a URL without +srv", scheme)
	case scheme == "file", strings.HasPrefix(scheme, "sqlite"):
		return "", errNoServer
	case strings.HasSuffix(scheme, "unix") && u.hosts != "":
		return "", errors.New("the URL of a Unix socket has a host, which drivers ignore or reject: write unix:///path")
	case strings.HasSuffix(scheme, "unix"):
		u.path, err = redirectSocketPath(u.path, proxy)
		return u.String(), err
	case u.hosts == "" && e.defaultPort == "": // gRPC's dns:///host:port
		target, err := redirectHosts(strings.TrimPrefix(u.path, "/"), e, proxy)
		u.path = "/" + target
		return u.String(), err
	}
	hosts, err := redirectHosts(strings.ReplaceAll(u.hosts, "%25", "%"), e, proxy) // a percent sign begins the zone of an IPv6 address
	if err == nil && e.kind == "redis" {
		u.query, err = redirectAddrs(u.query, e, proxy)
	}
	u.hosts = strings.ReplaceAll(hosts, "%", "%25")
	return u.String(), err
}

// redirectAddrs redirects the further servers that go-redis takes from a query, for a cluster or for sentinels.
func redirectAddrs(query string, e endpoint, proxy Proxy) (string, error) {
	list, ok := strings.CutPrefix(query, "?")
	if !ok {
		return query, nil
	}
	list, _, _ = strings.Cut(list, "#")
	parameters := strings.Split(list, "&")
	for i, parameter := range parameters {
		if values, _ := url.ParseQuery(parameter); values.Has("addr") {
			target, err := redirectHosts(values.Get("addr"), e, proxy)
			if err != nil {
				return "", err
			}
			parameters[i] = "addr=" + url.QueryEscape(target)
		}
	}
	return "?" + strings.Join(parameters, "&") + query[len("?")+len(list):], nil
}

// redirectSocketPath redirects the path of a URL that names a Unix socket. A query may follow it.
func redirectSocketPath(text string, proxy Proxy) (string, error) {
	query := ""
	if i := strings.IndexAny(text, "?#"); i >= 0 {
		text, query = text[:i], text[i:]
	}
	path, err := url.PathUnescape(text)
	if err != nil {
		return "", errors.New(`the path of the Unix socket is not escaped as in a URL: write "%25" for "%"`)
	}
	path, err = proxy(Server{Kind: unknownKind, Network: "unix", Address: path})
	return (&url.URL{Path: path}).EscapedPath() + query, err
}
