package addresses

import (
	"math/rand/v2"
	"strings"
)

// This file draws addresses. Most are ordinary but for one or two odd parts, and some are invalid.

// secret is part of every password, and must be in no error.
const secret = "swordfish"

// services is the service file of PostgreSQL.
const services = `
[login]
user = app
# host = commented.example
[port]
port=6432
[ whole ]
host=service.example
port=6433
[strict]
sslmode=require
`

type generator struct{ *rand.Rand }

func (g generator) any(choices ...string) string { return choices[g.IntN(len(choices))] }

// mostly returns the usual text three times out of four.
func (g generator) mostly(usual string, odd ...string) string {
	if g.IntN(4) > 0 {
		return usual
	}
	return g.any(odd...)
}

// some returns up to n results of a function.
func (g generator) some(n int, draw func() string) (all []string) {
	for range g.IntN(n + 1) {
		all = append(all, draw())
	}
	return all
}

func (g generator) host() string {
	return g.mostly(g.any("localhost", "127.0.0.1", "db", "db.example"), "", "LOCALHOST", "::1", "192.0.2.1", "2001:db8::1", "fe80::1%eth0", "my_db", "tcp", "bücher.example")
}

func (g generator) port() string {
	return g.mostly(g.any("5432", "15432"), "", "1", "05433", "65535", "65536", "0")
}

// hostPort returns a server as a URL or a DSN has it.
func (g generator) hostPort() string {
	host := g.host()
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return host + g.any("", ":"+g.port(), ":"+g.port())
}

func (g generator) password() string {
	odd := func() string {
		return g.mostly("", "@", "/", "//", "?", "#", ":", ",", "=", "&", "+", " ", "'", `\`, "%40", "%2F", "@tcp(x)/", "(", "ü")
	}
	return odd() + secret + odd()
}

func (g generator) login() string {
	return g.mostly("app:"+g.password()+"@", "", "@", "app@", ":"+g.password()+"@", "app@corp:"+g.password()+"@")
}

func (g generator) directory() string {
	return g.mostly("/run/db", "/run/db/", "/run/my db", "/run/a+b", "/run/it's", "/run/a(1)", "/run/100%")
}

func (g generator) query(parameter func() string) string {
	if parameters := g.some(3, parameter); parameters != nil {
		return "?" + strings.Join(parameters, "&")
	}
	return g.mostly("", "?")
}

// escape escapes what a URL cannot do without.
var escape = strings.NewReplacer("%", "%25", " ", "%20").Replace

func (g generator) postgresHosts() string {
	return g.mostly(g.host(), g.directory(), g.directory(), g.host()+","+g.host(), g.directory()+","+g.host())
}

func (g generator) postgresSetting() (key, value string) {
	switch g.IntN(8) {
	case 0:
		return "host", g.postgresHosts()
	case 1:
		return "port", g.mostly(g.port(), g.port()+","+g.port())
	case 2, 3:
		return "sslmode", g.any("disable", "disable", "allow", "prefer", "prefer", "require", "verify-ca", "verify-full", "")
	case 4:
		return "password", g.password()
	case 5:
		key, value, _ = strings.Cut(g.any("user=app", "user=a@b", "dbname=shop", "application_name=", "app.tenant=1", "options=-c a=b", "application_name=a#b"), "=")
		return key, value
	}
	key, value, _ = strings.Cut(g.any("sslsni=0", "sslsni=1", "ssl=true", "sslnegotiation=direct", "sslrootcert=system", "hostaddr=192.0.2.9",
		"service=login", "service=port", "service=whole", "service=strict"), "=")
	return key, value
}

func (g generator) postgresEnvironment() (variables []string) {
	if g.IntN(3) > 0 {
		return nil
	}
	return g.some(2, func() string {
		return g.any("PGHOST=env.example", "PGHOST=localhost", "PGHOST=/run/env", "PGHOST=a.example,b.example", "PGPORT=7432", "PGPORT=7432,7433",
			"PGSSLMODE=require", "PGSSLMODE=disable", "PGSSLMODE=prefer", "PGSSLSNI=0", "PGSERVICE=port", "PGSERVICE=login", "PGHOSTADDR=192.0.2.9")
	})
}

func (g generator) postgresURL() string {
	hosts := g.mostly(escape(g.hostPort()), "", "%2Frun%2Fdb", escape(g.hostPort()+","+g.hostPort()))
	return g.any("postgres://", "postgresql://") + g.login() + hosts + g.mostly("/shop", "", "", "/", "/a%2Fb", "/a@b") + g.query(func() string {
		key, value := g.postgresSetting()
		return g.mostly(key, key, key, strings.Replace(key, "o", "%6F", 1)) + "=" + escape(value)
	}) + g.mostly("", "", "", "", "#top")
}

func (g generator) postgresKeywords() string {
	format := func(key, value string) string {
		escaped := strings.NewReplacer(`\`, `\\`, `'`, `\'`, " ", `\ `).Replace(value)
		return key + g.mostly("=", " = ") + g.mostly(escaped, "'"+escaped+"'", "'"+escaped+"'", value) + g.mostly(" ", "  ", "\t", "\n", "\v")
	}
	all := g.some(4, func() string { return format(g.postgresSetting()) })
	all = append(all, g.mostly(format("host", g.postgresHosts()), format("dbname", "shop")))
	g.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return g.mostly("", " ") + strings.TrimSuffix(strings.Join(all, ""), g.any("", " "))
}

func (g generator) mysqlDSN() string {
	server := g.mostly("tcp("+g.hostPort()+")", "", "tcp", "unix", "tcp()", "("+g.hostPort()+")", "tcp4("+g.hostPort()+")", "tcp6("+g.hostPort()+")",
		"tcp("+g.host()+")", "unix("+g.directory()+"/socket)", "cloudsql(a:b:c)")
	return g.login() + server + g.mostly("/shop", "/", "/a%2Fb", "/a@b") + g.query(func() string {
		return g.any("parseTime=true", "loc=Europe%2FBerlin", "comment=a@b", "sql_mode=f(x)",
			"tls="+g.any("true", "false", "skip-verify", "preferred"), "tls="+g.any("1", "0", "TRUE", "Preferred", "named", "insecure"))
	})
}

func (g generator) redisURL() string {
	target := g.mostly(g.any("redis://", "redis://", "rediss://")+g.login()+escape(g.hostPort())+g.any("", "/", "/2"),
		"REDISS://"+escape(g.hostPort()), "unix:"+g.any("", "//", "//"+g.login(), "//localhost")+escape(g.directory())+"/socket")
	return target + g.query(func() string {
		return g.any("client_name=app", "client_name=a@b", "dial_timeout=3", "db=1", "skip_verify="+g.any("true", "1", "false"), "addr="+escape(g.hostPort()))
	}) + g.mostly("", "", "", "#top")
}
