package protocol

import (
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/protocol/mongo"
)

// converse follows requests and replies in turn, and returns the last piece that opens a request.
func converse(bursts ...string) (last Piece) {
	var f Follower
	for i, burst := range bursts {
		for b := range slices.Chunk([]byte(burst), 32<<10) {
			for _, p := range f.Follow(fault.Direction(i%2), b) {
				if p.Opens {
					last = p
				}
			}
		}
	}
	return last
}

func pgQuery(sql string) string       { return pg('Q', sql+"\x00") }
func myQueryOf(sql string) string     { return my(0, "\x03"+sql) }
func myOK(number, status byte) string { return my(number, string([]byte{0, 0, 0, status, 0, 0, 0})) }

func TestStatementsThatMayWait(t *testing.T) {
	for _, c := range []struct {
		dialect dialect
		want    bool
		queries []string
	}{
		{pgDialect, true, []string{
			"SELECT f($1)", `SELECT coalesce("F"(1), 0)`, "SELECT * FROM f()", "SELECT shop.format(1)", "CALL p()", "DO $$ BEGIN END $$",
			"EXECUTE unknown", "PREPARE a (int) AS DELETE FROM t; EXECUTE a(1)", "BEGIN; UPDATE t SET a = 1; COMMIT",
			"SELECT oid FROM pg_type", "TRUNCATE t",
			"LOCK t", "SELECT pg_advisory_xact_lock(1)", "(SELECT a FROM t) UNION SELECT 1", "SELECT * FROM unnest($1) a, t",
			"WITH a AS (SELECT 1) UPDATE t SET b = 1", "WITH t AS (SELECT * FROM t) SELECT * FROM t", "SELECT * FROM (a JOIN b USING (c))",
		}},
		{pgDialect, false, []string{
			"SELECT 1", "SELECT now()", "SELECT pg_advisory_unlock(hashtext($1))", "SELECT * FROM pg_try_advisory_lock(1)",
			"SELECT extract(epoch FROM current_timestamp)", "SELECT pg_catalog.set_config('a', 'f(1) from t', false)",
			"SELECT $1::numeric(4, 2) IS DISTINCT FROM $2", "PREPARE a AS SELECT 1; EXECUTE a",
			"SELECT $a$; DELETE $$ $a$ /* /* */ ; DELETE */", "CREATE PROCEDURE p() BEGIN ATOMIC SELECT 1; DELETE FROM t; END",
			"WITH a AS (SELECT 1) SELECT * FROM a",
		}},
		{myDialect, true, []string{
			"DO f()", "SET @a = f()", "# a\nCALL p", "EXECUTE IMMEDIATE 'DELETE FROM t'", "SELECT 1--f()", `SELECT a FROM "t"`,
		}},
		{myDialect, false, []string{
			"DO RELEASE_LOCK('a')", "SELECT GET_LOCK(?, 1)", "SELECT VERSION(), @@max_allowed_packet",
			`SET @a = 'b\'; DELETE'`, "PREPARE a FROM 'SELECT 1'; EXECUTE a", "BEGIN; COMMIT",
		}},
	} {
		for _, text := range c.queries {
			if got := slices.ContainsFunc(newSQLReader(c.dialect).read(text).statements, statement.mayWait); got != c.want {
				t.Errorf("%s: got %v, want %v", text, got, c.want)
			}
		}
	}
}

func TestRefusalsPrecedeCommits(t *testing.T) {
	bind := func(sql string) string { return pg('P', "\x00"+sql+"\x00") + pg('B', "\x00\x00") }
	execute := pg('E', "")
	before := bind("BEGIN") + execute + bind("CALL a()")
	after := execute + bind("COMMIT") + execute + pg('S', "")
	for request, want := range map[string]string{
		pgQuery("BEGIN; CALL a(); CALL b(); COMMIT; CALL c()"): pgQuery("BEGIN; CALL a(); " + pgFailing),
		myQueryOf("BEGIN; CALL a(); CALL b(); COMMIT"):         myQueryOf("BEGIN; " + myNothing),
		before + after: before + pg('P', missingName+"\x00"+pgFailing+"\x00\x00\x00") + after,
	} {
		p := converse(request)
		if got := p.Of.Refuse(p.Bytes).Forward; string(got) != want {
			t.Errorf("%q: the server gets %q, want %q", request, got, want)
		}
	}
}

func TestLargeRequestsAreRefusedOrOversized(t *testing.T) {
	value := func(size int) string { return strings.Repeat("x", size) }
	prepare := pg('P', "\x00DELETE FROM t\x00") + pg('S', "")
	batch := func(n, size int) string {
		return strings.Repeat(pg('B', "\x00\x00"+value(size))+pg('E', ""), n) + pg('S', "")
	}
	lateCall := func(size int) string { return "SET a = '" + value(size) + "'; CALL p()" }
	insert := func(size int) string {
		return string(mongo.Message(0, mongo.Document{{Name: "insert", Value: "t"}, {Name: "a", Value: value(size)}}))
	}
	for _, c := range []struct {
		name, first, request string
		oversized            bool
	}{
		{"a batch", prepare, batch(300, 100), false},
		{"a huge batch", prepare, batch(300, window), false},
		{"a huge value", prepare, batch(1, 2*maxWhole), false},
		{"a query", prepare, pgQuery(lateCall(1 << 20)), false},
		{"a huge query", prepare, pgQuery(lateCall(maxWhole)), true},
		{"a query of MySQL", myQueryOf("BEGIN"), myQueryOf(lateCall(1 << 20)), false},
		{"a huge query of MySQL", myQueryOf("BEGIN"), myQueryOf(lateCall(maxWhole)), true},
		{"several packets", myQueryOf("BEGIN"), "\xff\xff\xff\x00\x03CALL " + value(maxWhole), true},
		{"a document", "", insert(1 << 20), false},
		{"a huge document", "", insert(maxWhole), true},
	} {
		r := converse(c.first, "", c.request).Of
		if refusable := r.Refuse != nil; r.Oversized != c.oversized || refusable == c.oversized {
			t.Errorf("%s: oversized is %v, and refusable is %v", c.name, r.Oversized, refusable)
		}
	}
}

func TestDeadlocksNeedATransaction(t *testing.T) {
	const open = myAutocommit | myInTransaction
	begin := myQueryOf("BEGIN")
	call := myQueryOf("CALL p()")
	eof := "\xfe\x00\x00\x0b\x00"
	rows := my(1, "\x01") + my(2, "column") + my(3, eof) + my(4, strings.Repeat("\x00", 7)) + my(5, eof)
	for _, c := range []struct {
		name   string
		bursts []string
		want   bool
	}{
		{"autocommit", []string{call}, false},
		{"after BEGIN", []string{begin, myOK(1, open), call}, true},
		{"with BEGIN", []string{myQueryOf("BEGIN; CALL p(); COMMIT")}, true},
		{"no autocommit", []string{myQueryOf("SET autocommit = 0"), myOK(1, 0), call}, true},
		{"COMMIT", []string{begin, myOK(1, open), myQueryOf("COMMIT")}, false},
		{"a row that resembles a status", []string{call, rows, call}, false},
		{"a procedure has committed", []string{begin, myOK(1, open), call, rows + myOK(6, myAutocommit), call}, false},
		{"after a deadlock", []string{begin, myOK(1, open), call, my(1, myDeadlock), call}, false},
	} {
		if got := converse(c.bursts...).Of.Deadlock != nil; got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestDeadlockOfPreparedStatement(t *testing.T) {
	const id = "\x07\x00\x00\x00"
	p := converse(myQueryOf("BEGIN"), myOK(1, myInTransaction), my(0, "\x16CALL p()"), my(1, "\x00"+id), my(0, "\x17"+id))
	r := p.Of.Deadlock(p.Bytes)
	if want := my(0, "\x1a"+id) + myQueryOf(myRollback); string(r.Forward) != want {
		t.Errorf("the server gets %q, want %q", r.Forward, want)
	}
	for _, want := range []string{"", my(1, myDeadlock)} {
		if got := r.Rewrite([]byte(myOK(1, 0))); string(got) != want {
			t.Errorf("the client gets %q, want %q", got, want)
		}
	}
}

// After an error, the server waits for a Sync.
func TestRefusedCopyKeepsItsSync(t *testing.T) {
	end := converse(pg('P', "\x00COPY a\x00")+pg('B', "\x00\x00")+pg('E', "")+pg('S', ""), pg('G', ""), pg('c', "")+pg('S', ""))
	if end.Of.Refuse == nil || !end.Of.Refuse(end.Bytes).KeepRest {
		t.Errorf("%q cannot be refused, or its refusal drops the Sync", end.Bytes)
	}
}
