package tap

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
)

func resp(args ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(args))
	for _, arg := range args {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(arg), arg)
	}
	return text
}

func query(sql string) string {
	return string(binary.BigEndian.AppendUint32([]byte("Q"), uint32(len(sql)+5))) + sql + "\x00"
}

const (
	end     = " HTTP/1.1\r\nCookie: swordfish\r\n\r\n"
	columns = "id, created_at, updated_at, deleted_at, tenant_id, name, email"
)

func TestLabels(t *testing.T) {
	for text, want := range map[string]string{
		query("/* swordfish */\n\tSELECT a\n\tFROM b"):                 "SELECT a FROM b",
		query("INSERT INTO t VALUES ('swordfish')"):                    "INSERT INTO t VALUES (…",
		query("SELECT $q1$swordfish$q1$"):                              "SELECT $q1…",
		query("select a\x1b[2J"):                                       "select a",
		query("update t set pin = 4821"):                               "update t set pin = …",
		query("select " + strings.Repeat("a, ", 50)):                   "select " + strings.Repeat("a, ", 18) + "a,…",
		"B\x00\x00\x00\x0f\x00\x00swordfishS\x00\x00\x00\x04":          "21 bytes of PostgreSQL",
		"CONNECT {\"pass\":\"swordfish\"}\r\n":                         "CONNECT",
		"GET http://me:swordfish@host/ID" + end:                        "GET http:/…",
		"GET /a/kQzXbW_nRtYuPaLm/CreateOrder" + end:                    "GET /a/…/CreateOrder",
		"GET /a/ID?key=swordfish" + end:                                "GET /a/<id>…",
		"POST /hooks/T0K3N0FM1NE" + end:                                "POST /hooks/…",
		resp("evalsha", strings.Repeat("a", 40), "1", "q:{a}:pending"): "evalsha q:{a}:pending",
		resp("eval", "return 1", "0", "swordfish"):                     "eval",
		resp("AUTH", "swordfish"):                                      "AUTH",
		resp("hello", "3", "auth", "me", "swordfish"):                  "hello 3",
		resp("get", "session:swordfish"):                               "get session…",
		resp("multi") + resp("set", "a", "swordfish") + resp("exec"):   "multi; set a; exec",

		// Tables, names and locks.
		query("SELECT " + columns + " FROM users WHERE a = 'swordfish'"):   "SELECT … FROM users WHERE a = …",
		query(`SELECT "id", "name" FROM "shop"."users"`):                   `SELECT … FROM "shop"."users"`,
		query("SELECT password FROM sessions /* swordfish */ LIMIT 1"):     "SELECT … FROM sessions LIMIT 1",
		query("SELECT 'from swordfish', $$from swordfish$$ FROM t_2024"):   "SELECT … FROM t_2024",
		query(`SELECT E'\', ' from swordfish`):                             "SELECT E…",
		query(`SELECT 'a\' from swordfish'`):                               "SELECT …",
		query("SELECT (SELECT max(a) FROM b), extract(day FROM c) FROM d"): "SELECT … FROM d",
		query("WITH a AS (SELECT " + columns + " FROM b) SELECT * FROM a"): "WITH … FROM b) SELECT * FROM a",
		query("BEGIN; SET a = 'swordfish'; DELETE FROM b; COMMIT"):         "BEGIN … DELETE FROM b; COMMIT",
		query("-- name: GetUserByURL :one\nSELECT a FROM b"):               "GetUserByURL: SELECT a FROM b",
		query("-- name: swordfish\nSELECT a FROM b FOR UPDATE"):            "SELECT a FROM b FOR UPDATE",
		query("SELECT a FROM b WHERE c = 'd' FOR SHARE SKIP LOCKED"):       "SELECT a FROM b WHERE c = … FOR SHARE SKIP LOCKED",
		"\x10\x00\x00\x00\x16SELECT a FROM b":                              "prepare SELECT a FROM b",

		// The columns that a statement sets.
		query("UPDATE a SET b = $1, c = $2"):                                                 "UPDATE a SET b = $1, c = $2",
		query("UPDATE categories SET title=$1, hidden=$2 WHERE id=$3"):                       "UPDATE categories SET title, hidden …",
		query("UPDATE a SET b = 'swordfish, x = 1', c = f(d, e = 1) WHERE g = 1"):            "UPDATE a SET b, c …",
		query(`UPDATE a SET b = 'c\', d = ', swordfish = 1'`):                                "UPDATE a SET b = …",
		query(`INSERT INTO a VALUES ('b') ON CONFLICT (c) DO UPDATE SET "d"="excluded"."d"`): `INSERT INTO a VALUES (… SET "d" …`,

		// Paths, keys and streams.
		"POST /oauth/revoke?token=swordfish" + end:     "POST /oauth/revoke…",
		"POST /oauth/token" + end:                      "POST /oauth/token",
		"POST /oauth/swordfish" + end:                  "POST /oauth…",
		"POST /password/reset/swordfish" + end:         "POST /password/reset…",
		"GET /users/ann.lee%2Bx%40example.com/a" + end: "GET /users/…",
		resp("get", "user:jo.o'böll@example.com"):      "get user:…",
		"GET /users/ID@example.com" + end:              "GET /users/<id>…",
		resp("get", "otp:JBSWYDPEHPKPXPQA"):            "get otp:…",
		resp("xgroup", "create", "jobs", "g", "$"):     "xgroup create jobs",

		resp("xreadgroup", "group", "streams", "me", "count", "1", "streams", "jobs", ">"): "xreadgroup jobs",

		// Unknown protocols.
		"put ID:ann@example.com\n":       "put <id>:…",
		"p\x00\x00\x00\x0eswordfish\x00": "15 bytes",
		`{"card":"swordfish"}`:           "20 bytes",
		"correct horse\n":                "14 bytes",
		"put ID swordfish\n":             "put <id>",
		"\x03select a, 'swordfish'":      "select a, …",
	} {
		r, _ := play(NewTap(apiAndDB), nil, []string{"a|" + text + "|"})
		if len(r.Exchanges) != 1 {
			t.Errorf("%q makes %d exchanges", text, len(r.Exchanges))
		} else if got := r.Exchanges[0].Label(); got != want {
			t.Errorf("%q has the label %q, want %q", text, got, want)
		}
	}
}

func TestLabelsTellStatementsApart(t *testing.T) {
	const long = "SELECT a FROM accounts WHERE tenant = 'swordfish' AND "
	r, _ := play(NewTap(apiAndDB), nil, []string{
		"a|" + query(long+"owner = 4821") + "|", "a|" + query(long+`deleted AND pin = "swordfish"`) + "|",
		"a|" + query("SELECT b FROM c WHERE d = 'e'") + "|", "a|" + query("SELECT b FROM c WHERE d = 'f'") + "|",
	})
	for i, want := range []string{
		"SELECT a FROM accounts WHERE tenant = … (… AND owner = …)", "SELECT a FROM accounts WHERE tenant = … (… AND deleted AND pin = …)",
		"SELECT b FROM c WHERE d = …", "SELECT b FROM c WHERE d = …",
	} {
		if got := r.Exchanges[i].Label(); got != want {
			t.Errorf("got the label %q, want %q", got, want)
		}
	}
}

// A statement that the server rejects while it is prepared is never executed, so the next one is a step of its own.
func TestPreparedStatementsAreExecuted(t *testing.T) {
	message := func(kind, body string) string { return kind + query(body)[1:] }
	const sync, ready = "S\x00\x00\x00\x04", "Z\x00\x00\x00\x05I"
	execute := message("B", "\x00\x00") + message("E", "") + sync
	r, _ := play(NewTap(apiAndDB), nil, []string{
		"a|" + message("P", "\x00SELECT a FROM missing") + sync + "|" + ready,
		"a|" + query("CREATE TABLE missing ()") + "|" + ready,
		"a|" + message("P", "\x00SELECT a FROM b") + sync + "|" + ready,
		"a|" + execute + "|" + ready,
		"a|" + message("P", "\x00DELETE FROM b /*"+strings.Repeat(" ", 20<<10)+"*/") + execute + "|" + ready,
	})
	e := r.Exchanges
	if e[0].IsExecutedBy(e[1]) || !e[2].IsExecutedBy(e[3]) {
		t.Errorf("the rejected statement is executed: %v; the other is: %v", e[0].IsExecutedBy(e[1]), e[2].IsExecutedBy(e[3]))
	}
	if e[4].Prepares() {
		t.Errorf("a long statement that is executed at once has the label %q", e[4].Label())
	}
}
