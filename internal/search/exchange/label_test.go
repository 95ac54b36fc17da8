package exchange

import (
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

func TestLabels(t *testing.T) {
	prepare := "P\x00\x00\x00\x9cstmtcache_1f\x00\n\tSELECT a\n\tFROM b\x00"
	g := make(Glossary)
	g.Learn(&Recording{Exchanges: []*Exchange{{text: prepare}}})
	for text, want := range map[string]string{
		prepare: "prepare SELECT a FROM b",
		"B\x00\x00\x00a\x00stmtcache_1f\x00\x00\x01swordfish":              "SELECT a FROM b",
		"Q\x00\x00\x00\x0bcommit\x00":                                      "commit",
		"Q\x00\x00\x00AINSERT INTO t VALUES ('swordfish')":                 "INSERT INTO t VALUES (…",
		"Q\x00\x00\x00Aselect a\x1b[2J":                                    "select a",
		"\x03select " + strings.Repeat("a, ", 50):                          "select " + strings.Repeat("a, ", 18) + "a,…",
		"p\x00\x00\x00\x0eswordfish\x00":                                   "1 byte",
		`{"card":"swordfish"}`:                                             "1 byte",
		"CONNECT {\"pass\":\"swordfish\"}\r\n":                             "CONNECT",
		"GET http://me:swordfish@host/<id> HTTP/1.1\r\n":                   "GET http:/…",
		"GET /a/kQzXbW_nRtYuPaLm/CreateOrder HTTP/1.1\r\n":                 "GET /a/…/CreateOrder",
		"\x03update t set pin = 4821":                                      "update t set pin = …",
		"B\x00\x00\x00a\x00\x00\x00\x00\x00\x01\x00\x00\x00\x0alock horse": "execute the unnamed statement",
		"correct horse\n":                                                  "1 byte",
		"GET /a/<id>?key=swordfish HTTP/1.1\r\nCookie: b\r\n":              "GET /a/<id>…",
		"POST /hooks/T0K3N0FM1NE HTTP/1.1\r\n":                             "POST /hooks/…",
		resp("evalsha", strings.Repeat("a", 40), "1", "q:{a}:pending"):     "evalsha q:{a}:pending",
		resp("AUTH", "swordfish"):                                          "AUTH…",
		resp("hello", "3", "auth", "me", "swordfish"):                      "hello 3",
		resp("get", "session:swordfish"):                                   "get session…",
		resp("multi") + resp("set", "a:<id>", "swordfish"):                 "multi; set a:<id>",
	} {
		if got := g.Label(&Exchange{text: text, Size: 1}); got != want {
			t.Errorf("%q has the label %q, want %q", text, got, want)
		}
	}
}
