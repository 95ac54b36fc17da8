package protocol

import (
	"testing"

	"github.com/distkit/dist/internal/fault"
)

func TestEffects(t *testing.T) {
	query := func(text string) string { return pg('Q', text+"\x00") }
	done := func(tag, status string) string { return pg('C', tag+"\x00") + pg('Z', status) }
	ok := func(rows, status byte) string { return my(1, string([]byte{0, rows, 0, status, 0, 0, 0})) }
	const update = "UPDATE a SET b = 1"
	for name, test := range map[string]struct {
		request, reply string
		want           Effect
	}{
		"PostgreSQL, alone":              {query(update), done("UPDATE 1", "I"), Effect{Committed, false}},
		"PostgreSQL, no rows":            {query(update), done("UPDATE 0", "I"), Effect{Committed, true}},
		"PostgreSQL, rows of one":        {query(update + ";" + update), pg('C', "UPDATE 10\x00") + done("UPDATE 0", "I"), Effect{Committed, false}},
		"PostgreSQL, a WITH that reads":  {query("WITH c AS (SELECT 1) " + update), done("UPDATE 0", "I"), Effect{Committed, true}},
		"PostgreSQL, a WITH that writes": {query("WITH c AS (DELETE FROM d) " + update), done("UPDATE 0", "I"), Effect{Committed, false}},
		"PostgreSQL, in a transaction":   {query(update), done("UPDATE 1", "T"), Effect{Open, false}},
		"PostgreSQL, an error":           {query(update), pg('E', "") + pg('Z', "I"), Effect{RolledBack, false}},
		"PostgreSQL, a failed commit":    {query("commit"), done("ROLLBACK", "I"), Effect{RolledBack, false}},
		"PostgreSQL, a savepoint":        {query("rollback to a"), done("ROLLBACK", "T"), Effect{Open, false}},
		"PostgreSQL, a chain":            {query("commit and chain"), done("COMMIT", "T"), Effect{Committed, false}},
		"PostgreSQL, unfinished":         {query(update), pg('C', "UPDATE 1\x00"), Effect{}},
		"MySQL, alone":                   {my(0, "\x03"+update), ok(1, myAutocommit), Effect{Committed, false}},
		"MySQL, no rows":                 {my(0, "\x03"+update), ok(0, myAutocommit), Effect{Committed, true}},
		"MySQL, a procedure":             {my(0, "\x03CALL a()"), ok(0, myAutocommit), Effect{Committed, false}},
		"MySQL, in a transaction":        {my(0, "\x03"+update), ok(1, myInTransaction), Effect{Open, false}},
		"MySQL, a rollback":              {my(0, "\x03ROLLBACK"), ok(0, myAutocommit), Effect{RolledBack, false}},
		"MySQL, a chain":                 {my(0, "\x03COMMIT AND CHAIN"), ok(0, myInTransaction), Effect{Committed, false}},
		"MySQL, a deadlock":              {my(0, "\x03"+update), my(1, myDeadlock), Effect{RolledBack, false}},
	} {
		var s Splitter
		pieces, _ := s.Split(fault.Requests, []byte(test.request), true)
		s.Split(fault.Replies, []byte(test.reply), true)
		if got := pieces[0].Of.Effect; got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
