package addresses

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"path/filepath"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/lib/pq"
	"github.com/redis/go-redis/v9"
)

// This file asks each driver what it makes of an address.

// A reading is what a driver would do with an address.
type reading struct {
	routes []route
	rest   string // the other settings, such as the user and the database
}

// A route is how a driver would connect to one server.
type route struct {
	network, address string
	attempts         string // "plain", "tls" or both, in the order in which they are tried
	verifies         bool   // the certificate has to have the name
	name             string // that is sent or verified
}

// newRoute returns a route with one attempt. config is nil for plain text.
func newRoute(network, address string, config *tls.Config) route {
	r := route{network: network, address: address, attempts: "plain"}
	if config != nil {
		r.attempts, r.verifies = "tls", !config.InsecureSkipVerify
		if r.verifies || net.ParseIP(strings.Split(config.ServerName, "%")[0]) == nil { // crypto/tls sends no IP address
			r.name = config.ServerName
		}
	}
	return r
}

func readPgx(address string) (reading, error) {
	c, err := pgconn.ParseConfig(address)
	if err != nil {
		return reading{}, err
	}
	r := reading{rest: fmt.Sprintf("%q %q %q %q", c.User, c.Password, c.Database, c.RuntimeParams)}
	for _, f := range append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...) {
		network, address := pgconn.NetworkAddress(f.Host, f.Port)
		next := newRoute(network, address, f.TLSConfig)
		if n := len(r.routes) - 1; n >= 0 && r.routes[n].address == address && isOtherAttempt(r.routes[n].attempts, next.attempts) {
			r.routes[n].attempts += " " + next.attempts
			r.routes[n].name += next.name
		} else {
			r.routes = append(r.routes, next)
		}
	}
	return r, nil
}

func isOtherAttempt(earlier, next string) bool {
	return earlier != next && !strings.Contains(earlier, " ")
}

// readPQ has to draw the driver's conclusions from its Config, since the methods that do are private.
func readPQ(address string) (reading, error) {
	c, err := pq.NewConfig(address)
	if err != nil {
		return reading{}, err
	}
	r := reading{rest: fmt.Sprintf("%q %q %q %q %q %q", c.User, c.Password, c.Database, c.Options, c.ApplicationName, c.Runtime)}
	for _, h := range append([]pq.ConfigMultihost{{Host: c.Host, Hostaddr: c.Hostaddr, Port: c.Port}}, c.Multi...) {
		network, address := "tcp", net.JoinHostPort(h.Host, fmt.Sprint(h.Port))
		if h.Hostaddr.IsValid() {
			address = net.JoinHostPort(h.Hostaddr.String(), fmt.Sprint(h.Port))
		} else if filepath.IsAbs(h.Host) {
			network, address = "unix", filepath.Join(h.Host, fmt.Sprint(".s.PGSQL.", h.Port))
		}
		config := &tls.Config{InsecureSkipVerify: c.SSLMode != pq.SSLModeVerifyFull}
		if c.SSLSNI || !config.InsecureSkipVerify {
			config.ServerName = h.Host
		}
		if c.SSLMode == pq.SSLModeDisable || network == "unix" {
			config = nil
		}
		next := newRoute(network, address, config)
		if config != nil {
			next.attempts = cmp.Or(map[pq.SSLMode]string{pq.SSLModeAllow: "plain tls", pq.SSLModePrefer: "tls plain"}[c.SSLMode], "tls")
		}
		r.routes = append(r.routes, next)
	}
	return r, nil
}

// A registered tls.Config that verifies a remote host and has no ServerName is left out: via cannot see it, and the driver rejects the
// certificate.
func init() {
	mysql.RegisterTLSConfig("insecure", &tls.Config{InsecureSkipVerify: true})
	mysql.RegisterTLSConfig("named", &tls.Config{ServerName: "other.example"})
}

func readMySQL(address string) (reading, error) {
	c, err := mysql.ParseDSN(address)
	if err != nil {
		return reading{}, err
	}
	next := newRoute(c.Net, c.Addr, c.TLS)
	c.Net, c.Addr = "", ""
	return reading{[]route{next}, c.FormatDSN()}, nil
}

func readRedis(address string) (reading, error) {
	o, err := redis.ParseURL(address)
	if err != nil {
		return reading{}, err
	}
	return reading{[]route{newRoute(o.Network, o.Addr, o.TLSConfig)}, fmt.Sprintf("%q %q %q %d", o.Username, o.Password, o.ClientName, o.DB)}, nil
}

func readRedisCluster(address string) (reading, error) {
	o, err := redis.ParseClusterURL(address)
	if err != nil {
		return reading{}, err
	}
	return readingOfRedis(o.Addrs, o.TLSConfig, o.Username, o.Password, o.ClientName), nil
}

func readRedisFailover(address string) (reading, error) {
	o, err := redis.ParseFailoverURL(address)
	if err != nil {
		return reading{}, err
	}
	return readingOfRedis(o.SentinelAddrs, o.TLSConfig, o.SentinelUsername, o.SentinelPassword, o.ClientName, fmt.Sprint(o.DB)), nil
}

func readingOfRedis(addrs []string, config *tls.Config, rest ...string) reading {
	r := reading{rest: fmt.Sprintf("%q", rest)}
	for _, addr := range addrs {
		r.routes = append(r.routes, newRoute("tcp", addr, config))
	}
	return r
}
