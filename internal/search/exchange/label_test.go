package exchange

import (
	"fmt"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
)

func resp(args ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(args))
	for _, arg := range args {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(arg), arg)
	}
	return text
}

func query(sql string) string {
	return "Q\x00\x00\x00" + string([]byte{byte(len(sql) + 5)}) + sql + "\x00"
}

func TestLabels(t *testing.T) {
	const end = " HTTP/1.1\r\nCookie: swordfish\r\n\r\n"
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

		// Unknown protocols.
		"p\x00\x00\x00\x0eswordfish\x00": "15 bytes",
		`{"card":"swordfish"}`:           "20 bytes",
		"correct horse\n":                "14 bytes",
		"put ID swordfish\n":             "put <id>",
		"\x03select a, 'swordfish'":      "select a, …",
	} {
		r, _ := play(NewTap(make([]fault.Node, 2)), nil, []string{"a|" + text + "|"})
		if len(r.Exchanges) != 1 {
			t.Errorf("%q makes %d exchanges", text, len(r.Exchanges))
		} else if got := r.Exchanges[0].Label(); got != want {
			t.Errorf("%q has the label %q, want %q", text, got, want)
		}
	}
}
