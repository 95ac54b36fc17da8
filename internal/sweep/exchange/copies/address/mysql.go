package address

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// This file redirects the DSNs of github.com/go-sql-driver/mysql: user:password@tcp(host:port)/database?parameters.

// A mysqlDSN is user + network + "(" + target + ")" + rest. Only rest is never empty.
type mysqlDSN struct {
	user    string // with its "@"
	network string
	target  string
	rest    string // from the "/" before the database
}

// mysqlParts splits at the last "/" and the last "@" before it, as the driver does, since a password may contain anything.
// golang-migrate puts a scheme first.
var mysqlParts = lazy.Regexp(`(?s)^(.*@|mysql://|)([\w+.-]*)(\(([^@]*)\))?(/[^/]*)$`)

var mysqlNetworks = []string{"tcp", "tcp4", "tcp6", "unix"}

// splitMySQL reports false if the address is more likely to be of another kind.
func splitMySQL(address string) (_ mysqlDSN, ok bool) {
	m := mysqlParts().FindStringSubmatch(address)
	if m == nil {
		return mysqlDSN{}, false
	}
	dsn := mysqlDSN{user: m[1], network: m[2], target: m[4], rest: m[5]}
	hasTarget, isKnown := m[3] != "", slices.Contains(mysqlNetworks, dsn.network)
	if urlPrefix().MatchString(address) { // an unknown scheme may be a user whose password begins with two slashes
		kind := split(address).endpoint().kind
		return dsn, (kind == "mysql" || kind == unknownKind) && (hasTarget || isKnown)
	}
	return dsn, hasTarget || isKnown || dsn.user != "" && dsn.network == ""
}

func redirectMySQL(dsn mysqlDSN, proxy Proxy) (string, error) {
	e := endpoint{kind: "mysql", defaultPort: "3306", tls: dsn.tls()}
	network := cmp.Or(dsn.network, "tcp")
	switch {
	case !slices.Contains(mysqlNetworks, network):
		return "", errors.New("the DSN has a network that only the driver can dial: use tcp(host:port) or unix(path)")
	case network == "unix":
		target, err := proxy(Server{Kind: e.kind, Network: network, Address: cmp.Or(dsn.target, "/tmp/mysql.sock")})
		return dsn.user + "unix(" + target + ")" + dsn.rest, err
	}
	target, err := redirectHosts(cmp.Or(dsn.target, "127.0.0.1"), e, func(server Server) (string, error) {
		server.Network = network // a name may have different servers for IPv4 and IPv6
		return proxy(server)
	})
	return dsn.user + "tcp(" + target + ")" + dsn.rest, err
}

// tls reads the last parameter of that name. It is never changed: with tls=preferred, only a login could tell whether the server
// accepts plain text.
//
// The driver uses the host's name only to verify it. Whether a registered tls.Config does so is unknown, and to refuse it would
// break those that do not. The others fail by themselves, with an error about the certificate.
func (dsn mysqlDSN) tls() (use tlsUse) {
	_, query, _ := strings.Cut(dsn.rest, "?")
	for parameter := range strings.SplitSeq(query, "&") {
		switch mode, ok := strings.CutPrefix(parameter, "tls="); {
		case ok && (mode == "1" || strings.EqualFold(mode, "true")):
			use = tlsUse{verifiesName, "tls=true"}
		case ok:
			use = tlsUse{}
		}
	}
	return use
}
