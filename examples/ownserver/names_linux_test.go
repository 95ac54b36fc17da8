package ownserver

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
)

// newTable creates a table of bookings with a name of random letters, as the helpers of many projects do. On PostgreSQL, its schema
// has such a name too.
func newTable(t *testing.T, s *server) string {
	name := []byte("test_")
	for range 8 + rand.N(8) {
		name = append(name, 'a'+rand.N[byte](26))
	}
	table, statements := string(name), []string{}
	if s == postgres {
		table, statements = table+"."+table, []string{"CREATE SCHEMA " + table}
	}
	admin := s.admin.direct(t, s).(sqlClient)
	for _, statement := range append(statements, "CREATE TABLE "+table+" (id varchar(12))") {
		if err := admin.exec(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	return table
}

// bookAnyway is the write of each race and retry here.
const bookAnyway = `INSERT INTO bookings VALUES ($1)`

func TestReplaysSurviveRandomNames(t *testing.T) {
	for name, test := range map[string]struct {
		server  *server
		failure string // a part of its headline
		sweep   func(t testing.TB, s explore.Service[client], in func(string) statement)
	}{
		"order":            {postgres, `fail in this order`, checkThenInsert},
		"order on MariaDB": {mariadb, `fail in this order`, checkThenInsert},
		"exchange": {postgres, `exchange \d \(INSERT INTO test_`, func(t testing.TB, s explore.Service[client], in func(string) statement) {
			s.Exchanges(t, in(bookAnyway).run, func(ctx context.Context, c client, id string, _ []error) error {
				return in(bookAnyway).check(ctx, c, id, nil)
			}, explore.Only("lost-reply"))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if test.server != postgres {
				needSweep(t)
			}
			fail := func(t *testing.T) string {
				table := newTable(t, test.server)
				in := func(sql string) statement {
					return statement{sql: strings.ReplaceAll(sql, "bookings", table), result: strings.ReplaceAll(booked, "bookings", table)}
				}
				return expect.Failure(t, fmt.Sprintf(`%s.*\n +%s`, test.failure, errTwice), func(inner testing.TB) {
					test.sweep(inner, test.server.admin.service(t, test.server), in)
				})
			}
			replay := regexp.MustCompile(`DIST_EXCHANGE=(\S+)`).FindStringSubmatch(fail(t))
			if replay == nil {
				t.Fatal("no replay command")
			}
			t.Setenv("DIST_EXCHANGE", replay[1])
			t.Run("replay", func(t *testing.T) { fail(t) })
		})
	}
}

func checkThenInsert(t testing.TB, s explore.Service[client], in func(string) statement) {
	insert := in(bookAnyway)
	book := func(ctx context.Context, c client, id string) error {
		if n, err := c.(sqlClient).query(ctx, insert.result, id); err != nil || n > 0 {
			return err
		}
		return insert.run(ctx, c, id)
	}
	s.Interleavings(t, book, book, insert.check)
}
