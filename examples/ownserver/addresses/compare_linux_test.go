package addresses

import (
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sweep/exchange/copies/address"
)

var (
	seed  = flag.Uint64("seed", 1, "of the addresses")
	count = flag.Int("addresses", 1000, "how many to draw for each driver and form")
)

// A driver is one parser, with the addresses of one form.
type driver struct {
	name string
	draw func(generator) string
	read func(address string) (reading, error)
	// alone hides lib/pq from via, as in a binary without it.
	alone bool
}

var drivers = []driver{
	{"pgx/url", generator.postgresURL, readPgx, true},
	{"pgx/keywords", generator.postgresKeywords, readPgx, true},
	{"pgx/url-beside-pq", generator.postgresURL, readPgx, false},
	{"pgx/keywords-beside-pq", generator.postgresKeywords, readPgx, false},
	{"pq/url", generator.postgresURL, readPQ, false},
	{"pq/keywords", generator.postgresKeywords, readPQ, false},
	{"mysql", generator.mysqlDSN, readMySQL, false},
	{"go-redis/client", generator.redisURL, readRedis, false},
	{"go-redis/cluster", generator.redisURL, readRedisCluster, false},
	{"go-redis/failover", generator.redisURL, readRedisFailover, false},
}

func TestAddressesMeanWhatTheirDriversSay(t *testing.T) {
	base := isolate(t)
	for _, d := range drivers {
		t.Run(d.name, func(t *testing.T) {
			if d.alone {
				address.Drivers = func() []string { return nil }
				defer func() { address.Drivers = sql.Drivers }()
			}
			g := generator{rand.New(rand.NewPCG(*seed, 0))}
			outcomes := make(map[outcome]int)
			for range *count {
				given, variables := d.draw(g), g.postgresEnvironment()
				setEnvironment(slices.Concat(base, variables))
				o, err := d.compare(given, variables)
				if outcomes[o]++; err != nil && outcomes[wrong] <= 5 {
					t.Errorf("%q with %q: %v", given, variables, err)
				}
			}
			t.Log(outcomes)
			if outcomes[works] < *count/10 {
				t.Error("too few addresses work for the comparison to mean much")
			}
		})
	}
}

// isolate returns the variables that keep the user's own settings of PostgreSQL away, and restores the others after the test.
func isolate(t *testing.T) (variables []string) {
	home, original := t.TempDir(), os.Environ()
	t.Cleanup(func() { setEnvironment(original) })
	if err := os.WriteFile(filepath.Join(home, ".pg_service.conf"), []byte(services), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"HOME=" + home, "PGUSER=nobody"}
}

func setEnvironment(variables []string) {
	os.Clearenv()
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		os.Setenv(name, value)
	}
}

type outcome string

const (
	invalid outcome = "invalid" // the driver rejects the address, or could not dial it
	works   outcome = "works"
	refused outcome = "refused"
	wrong   outcome = "wrong"
)

// compare gives an address to via and to the driver. variables are those of PostgreSQL that have been set for it.
func (d driver) compare(given string, variables []string) (outcome, error) {
	p := make(proxies)
	redirected, refusal := address.Redirect(given, p.proxy)
	if refusal != nil && strings.Contains(refusal.Error(), secret) {
		return wrong, fmt.Errorf("the error has the password: %w", refusal)
	}
	before, err := d.read(given)
	switch {
	case err != nil || slices.ContainsFunc(before.routes, route.isMalformed):
		return invalid, nil
	case refusal != nil && !hasCause(refusal, given+" "+strings.Join(variables, " ")):
		return wrong, fmt.Errorf("the driver goes to %+v, and this is not why via cannot: %w", before.routes, refusal)
	case refusal != nil:
		return refused, nil
	}
	after, err := d.read(redirected)
	if err == nil {
		err = p.compare(before, after)
	}
	if err != nil {
		return wrong, fmt.Errorf("via returns %q: %w", redirected, err)
	}
	return works, nil
}

var hostName = regexp.MustCompile(`^[\pL\w.-]*$`)

// isMalformed reports whether no server can have the route's address.
func (r route) isMalformed() bool {
	if !strings.HasPrefix(r.network, "tcp") {
		return !hostName.MatchString(r.network)
	}
	host, port, _ := net.SplitHostPort(r.address)
	_, notIP := netip.ParseAddr(host)
	n, err := strconv.ParseUint(port, 10, 16)
	return err != nil || n == 0 || notIP != nil && !hostName.MatchString(host)
}

// causes has the reasons for which via may refuse an address that a driver accepts, and what the address or a variable then has.
var causes = map[string]*regexp.Regexp{
	"would reject the certificate":        regexp.MustCompile(`(?i)verify-full|system|tls=(true|1)|^rediss:`),
	"would no longer send the name":       regexp.MustCompile(`(?i)require|verify-ca|ssl=true|strict|^rediss:.*skip_verify`),
	"hostaddr would lead":                 regexp.MustCompile(`(?i)staddr`),
	"names no host":                       regexp.MustCompile(`^postgres|=`),
	"would connect to different":          regexp.MustCompile(`^postgres.*(,|(st|rt|service)=)`),
	"prefers the host and the port of a":  regexp.MustCompile(`(?is)service.*(port|whole)`),
	"adds the lists in PGHOST and PGPORT": regexp.MustCompile(`PG(HOST|PORT)=\S+,`),
	"where the URL's host begins":         regexp.MustCompile(`://.*(#|[/?].*@|@.*@)`),
	"neither a name nor":                  regexp.MustCompile(`(?s)#|\(|st\s*=`),
	"is not keyword=value":                regexp.MustCompile(`[\s\v]=`),
	"lacks a port":                        regexp.MustCompile(`^app://`), // a password for MySQL that makes the DSN look like a URL
	"not a number from 1 to 65535":        regexp.MustCompile(`(?s)65536|\b0\b|#|,|rt\s*=`),
	"only the driver can dial":            regexp.MustCompile(`cloudsql`),
	"a path without a socket":             regexp.MustCompile(`^/[^/]* `),
	"Unix socket has a host":              regexp.MustCompile(`^unix://[^/]`),
}

func hasCause(refusal error, input string) bool {
	for text, sign := range causes {
		if strings.Contains(refusal.Error(), text) && sign.MatchString(input) {
			return true
		}
	}
	return false
}

// proxies has the server behind each address that it has made up. Nothing listens there.
type proxies map[string]address.Server

func (p proxies) proxy(server address.Server) (string, error) {
	host, _, _ := net.SplitHostPort(server.Address)
	if !server.IsLocal() {
		host = "127.0.0.1"
	}
	target := net.JoinHostPort(host, fmt.Sprint(40000+len(p)))
	if server.Network == "unix" {
		target = fmt.Sprint("/tmp/via ", len(p), "/", filepath.Base(server.Address))
	}
	p[target] = server
	return target, nil
}

// compare returns an error unless the driver does the same as before, through proxies.
func (p proxies) compare(before, after reading) error {
	if before.rest != after.rest || len(before.routes) != len(after.routes) {
		return fmt.Errorf("%+v has become %+v", before, after)
	}
	var errs []error
	for i, want := range before.routes {
		got := after.routes[i]
		server, ok := p[got.address]
		declinesTLS := server.IsLocal() && want.attempts == "tls plain" && got.attempts == "plain tls"
		switch {
		case !ok:
			errs = append(errs, fmt.Errorf("%s is not a proxy", got.address))
		case server.Network != want.network || canonical(server.Address) != canonical(want.address):
			errs = append(errs, fmt.Errorf("the proxy leads to %+v instead of %+v", server, want))
		case got.verifies != want.verifies || got.attempts != want.attempts && !declinesTLS:
			errs = append(errs, fmt.Errorf("TLS has changed from %+v to %+v", want, got))
		case want.name != "" && got.name != want.name && !(server.NeedsName && !want.verifies):
			errs = append(errs, fmt.Errorf("the name for TLS has changed from %q to %q, and the proxy would not notice", want.name, got.name))
		}
	}
	return errors.Join(errs...)
}

// canonical returns the same text for addresses that net.Dial takes for the same.
func canonical(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return filepath.Clean(address)
	}
	if host == "" {
		host = "localhost"
	}
	return net.JoinHostPort(host, strings.TrimLeft(port, "0"))
}
