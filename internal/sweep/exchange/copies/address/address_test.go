package address

import (
	"database/sql"
	"net"
	"path"
	"runtime"
	"strings"
	"testing"
)

// redirect returns the servers of an address, and the address for a proxy on port 9 or in /via.
func redirect(t *testing.T, address string) (servers, redirected string, err error) {
	if runtime.GOOS == "windows" {
		t.Skip("the paths are those of Unix")
	}
	redirected, err = Redirect(address, func(s Server) (string, error) {
		servers = strings.TrimSpace(servers + " " + s.Kind + "@" + s.Address)
		if s.NeedsName {
			servers += "+name"
		}
		host, _, _ := net.SplitHostPort(s.Address)
		switch {
		case s.Network == "unix":
			return "/via/" + path.Base(s.Address), nil
		case !s.IsLocal():
			host = "127.0.0.1"
		}
		return net.JoinHostPort(host, "9"), nil
	})
	return servers, redirected, err
}

func clearEnvironment(t *testing.T) {
	for _, name := range strings.Fields("HOST HOSTADDR PORT SSLMODE SSLROOTCERT SSLNEGOTIATION SSLSNI SSLCERTMODE CHANNELBINDING SERVICE SERVICEFILE") {
		t.Setenv("PG"+name, "")
	}
}

func TestRedirect(t *testing.T) {
	clearEnvironment(t)
	for _, test := range [][3]string{
		{"db:6379", "server@db:6379", "127.0.0.1:9"},
		{":80,[::1]:81", "server@localhost:80 server@[::1]:81", "localhost:9,[::1]:9"},
		{"/run/my redis.sock", "server@/run/my redis.sock", "/via/my redis.sock"},
		{"unix:/run/a", "server@/run/a", "unix:/via/a"},
		{"unix://me:pw@/run/a%20b?db=1", "server@/run/a b", "unix://me:pw@/via/a%20b?db=1"},
		{"dns:///db:50051", "server@db:50051", "dns:///127.0.0.1:9"},
		{"http://api/users/a@b?c=%2f#d", "http@api:80", "http://127.0.0.1:9/users/a@b?c=%2f#d"},
		{"https://localhost:8443", "http@localhost:8443", "https://localhost:9"},
		{"unix:/run/a?db=1", "server@/run/a", "unix:/via/a?db=1"},
		{"rediss://:p@w@192.0.2.1/1?skip_verify=true", "redis@192.0.2.1:6379", "rediss://:p@w@127.0.0.1:9/1?skip_verify=true"},
		{"redis://a?addr=b:1#c", "redis@a:6379 redis@b:1", "redis://127.0.0.1:9?addr=127.0.0.1%3A9#c"},
		{"mongodb://a,b:1/?replicaSet=r", "mongodb@a:27017 mongodb@b:1", "mongodb://127.0.0.1:9,127.0.0.1:9/?replicaSet=r"},

		{"me:p@tcp(x)/w@tcp(db)/shop?loc=a%2Fb", "mysql@db:3306", "me:p@tcp(x)/w@tcp(127.0.0.1:9)/shop?loc=a%2Fb"},
		{"me:a=b@/shop", "mysql@127.0.0.1:3306", "me:a=b@tcp(127.0.0.1:9)/shop"},
		{"root:pw@(localhost:3306)/db", "mysql@localhost:3306", "root:pw@tcp(localhost:9)/db"},
		{"tcp(db)/?tls=custom", "mysql@db:3306", "tcp(127.0.0.1:9)/?tls=custom"},
		{"me@unix(/run/my.sock)/", "mysql@/run/my.sock", "me@unix(/via/my.sock)/"},
		{"mysql://me:pw@tcp(db:1)/shop?tls=preferred", "mysql@db:1", "mysql://me:pw@tcp(127.0.0.1:9)/shop?tls=preferred"},

		{"postgres://me:p%2Fw@db/shop?a=b%20c", "postgres@db:5432+name", "postgres://me:p%2Fw@127.0.0.1:9/shop?a=b%20c"},
		{"postgresql://a:1,b/?sslmode=disable", "postgres@a:1 postgres@b:5432", "postgresql:///?host=127.0.0.1%2C127.0.0.1&port=9%2C9&sslmode=disable"},
		{"postgres:///shop?host=/run/pg&port=1", "postgres@/run/pg/.s.PGSQL.1", "postgres:///shop?host=%2Fvia&port=1"},
		{"postgres://me@%2Frun%2Fpg/shop", "postgres@/run/pg/.s.PGSQL.5432", "postgres://me@/shop?host=%2Fvia&port=5432"},
		{`user=me host = db password='a\' host=b' options=`, "postgres@db:5432+name", `host=127.0.0.1 port=9 user=me password='a\' host=b' options=`},
		{`host='/run/my pg' port=1`, "postgres@/run/my pg/.s.PGSQL.1", `host=/via port=1`},

		// TLS is declined only on loopback, and only if the client would do without.
		{"postgres://localhost/shop", "postgres@localhost:5432", "postgres://localhost:9/shop?sslmode=allow"},
		{"host=::1 sslmode=prefer", "postgres@[::1]:5432", "host=::1 port=9 sslmode=allow"},
		{"host=db sslmode=prefer", "postgres@db:5432+name", "host=127.0.0.1 port=9 sslmode=prefer"},
		{"host=db sslmode=require sslsni=0", "postgres@db:5432", "host=127.0.0.1 port=9 sslmode=require sslsni=0"},
		{"host=localhost channel_binding=require", "postgres@localhost:5432", "host=localhost port=9 channel_binding=require"},
		{"host=localhost sslcertmode=require", "postgres@localhost:5432", "host=localhost port=9 sslcertmode=require"},
		{"host=localhost sslmode=require", "postgres@localhost:5432", "host=localhost port=9 sslmode=require"},
		{"host=localhost sslmode=verify-full", "postgres@localhost:5432", "host=localhost port=9 sslmode=verify-full"},
		{"host=localhost sslrootcert=system", "postgres@localhost:5432", "host=localhost port=9 sslrootcert=system"},
	} {
		if servers, got, err := redirect(t, test[0]); err != nil || servers != test[1] || got != test[2] {
			t.Errorf("%s: got %s for %s, %v; want %s for %s", test[0], got, servers, err, test[2], test[1])
		}
	}
}

func TestDefaultsOfPostgreSQL(t *testing.T) {
	clearEnvironment(t)
	t.Setenv("PGHOST", "localhost")
	t.Setenv("PGPORT", "1")
	t.Setenv("PGSSLMODE", "require")
	if servers, got, _ := redirect(t, "postgres:///shop"); servers != "postgres@localhost:1" || got != "postgres://localhost:9/shop" {
		t.Errorf("with libpq's variables: got %s for %s", got, servers)
	}
	t.Setenv("PGSSLMODE", "")
	t.Cleanup(func() { Drivers = sql.Drivers })
	Drivers = func() []string { return []string{"pgx", "postgres"} }
	if _, got, _ := redirect(t, "dbname=shop"); strings.Contains(got, "sslmode") {
		t.Errorf("lib/pq requires TLS by default, but got %s", got)
	}
}

func TestAddressesThatAreRefused(t *testing.T) {
	clearEnvironment(t)
	for address, want := range map[string]string{
		" ":                                   "empty",
		"swordfish":                           "cannot read",
		"db:99999":                            "not a number",
		"/swordfish":                          "without a socket",
		"me:swordfish@db:1":                   "cannot read",
		"grpc://swordfish":                    "cannot read",
		"host=db password='swordfish":         "close its quote",
		"postgres://me:123/swordfish@db/shop": "escape",
		"redis://me:123?swordfish@db":         "escape",
		"password=swordfish":                  "names no host",
		"host=db hostaddr=10.0.0.1":           "hostaddr",
		"mongodb+srv://me:swordfish@db":       "without +srv",
		"file:shop.db":                        "names a file",
		"sqlite://shop.db":                    "names a file",

		"postgres://me:swordfish@db?sslmode=verify-full": "set ServerName in the client's tls.Config, or use sslmode=verify-ca",
		"me:swordfish@tcp(db)/?tls=true":                 "with tls=true, the client would reject the certificate of a remote host",
		"postgres://me:swordfish@db?sslmode=require":     "(SNI)",
		"rediss://:swordfish@db?skip_verify=1":           "(SNI)",
		"host=db service=a servicefile=/nowhere/b":       "set PGSERVICEFILE",
		"host=db service=a servicefile=/dev/null":        "lacks the address's service",
		"https://api": "set ServerName",
	} {
		if _, _, err := redirect(t, address); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "swordfish") {
			t.Errorf("%s: got %v, want an error with %q and without the password", address, err, want)
		}
	}
}
