package protocol

import (
	"fmt"
	"testing"

	"github.com/distkit/dist/internal/protocol/mongo"
)

func TestWritesThatMayRace(t *testing.T) {
	const claim = "INSERT INTO seats SELECT $1 WHERE NOT EXISTS (SELECT FROM shop.tickets)"
	prepare := pg('P', "\x00"+claim+"\x00\x00\x00")
	execute := pg('B', "\x00\x00") + pg('E', "")
	sync := pg('S', "")
	for want, requests := range map[bool][]string{
		true: {
			pgQuery(claim), pgQuery("UPDATE tickets SET a = 1"), pgQuery("SELECT 1; DELETE FROM Seats"), prepare + execute + sync,
			pgQuery("WITH a AS (DELETE FROM seats RETURNING b) SELECT * FROM a"), pgQuery("WITH a AS (SELECT 1) UPDATE seats SET b = 1"),
			pgQuery("SELECT a FROM seats; UPDATE other SET b = 1"), pgQuery("SELECT book($1)"), pgQuery("CALL book()"),
			pgQuery("CREATE TABLE IF NOT EXISTS a ()"), execute + sync, myQueryOf("REPLACE INTO `seats` VALUES (1)"),
			"POST / HTTP/1.1\r\n\r\n", "\x17\x03\x03 of TLS",
		},
		false: {
			pgQuery("SELECT a FROM seats FOR UPDATE"), pgQuery("SELECT pg_advisory_lock(hashtext($1))"), pgQuery("BEGIN; COMMIT"),
			pgQuery("UPDATE other SET a = 1"), prepare + sync, myQueryOf("SELECT GET_LOCK('a', 1)"), my(0, "\x16DELETE FROM seats"),
			"GET / HTTP/1.1\r\n\r\n", resp("set", "seats", "1"),
		},
	} {
		for _, request := range requests {
			if got := converse(request).Of.Access.MayRace(converse(pgQuery(claim)).Of.Access); got != want {
				t.Errorf("%q: got %v, want %v", request, got, want)
			}
		}
	}
}

// A read that names no table adds none, so each of these reads has to name its own.
func TestRedisReadsChangeNothing(t *testing.T) {
	for name, want := range map[string]bool{"HGETALL": true, "get": true, "GETDEL": false, "EVALSHA": false} {
		command := fmt.Sprintf("*2\r\n$%d\r\n%s\r\n$1\r\nk\r\n", len(name), name)
		if got := converse(command).Of.Access.ReadOnly; got != want {
			t.Errorf("%s only reads: %t, want %t", name, got, want)
		}
	}
}

func TestReadsNameTheirTables(t *testing.T) {
	command := func(name string) string {
		return string(mongo.Message(0, mongo.Document{{Name: name, Value: "seats"}}))
	}
	writeTo := func(table string) Access { return Access{Tables: []string{table}} }
	for _, read := range []string{pgQuery("SELECT a FROM shop.Seats"), myQueryOf("SELECT 1 FROM b JOIN `seats`"), command("find"), command("count"), command("distinct")} {
		used := converse(read).Of.Access.And(writeTo("orders"))
		if !used.Overlaps(writeTo("seats")) || used.Overlaps(writeTo("users")) {
			t.Errorf("%q and a write to orders use %q", read, used.Tables)
		}
	}
}
