// Package postgres checks the isolation levels of PostgreSQL with workload.Append, and with a bank.
package postgres

import (
	"flag"
	"os"
	"os/exec"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/workload"
)

//go:generate go tool distgen

var transactions = flag.Int("transactions", 1000, "how many transactions commit in each workload")

// check runs transactions at one of PostgreSQL's levels, and checks them against a promise.
func check(t testing.TB, c *dist.Cluster, level pgx.TxIsoLevel, promise workload.Isolation) {
	t.Helper()
	w := workload.Append(t, c, promise, dial(t.Context(), level))
	if err := w.Await(*transactions)(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.Check()
}

//dist:nodes=1 program=postgres timeout=1m
func TestIsolation(t *testing.T) {
	if _, err := exec.LookPath("initdb"); err != nil {
		t.Skip("PostgreSQL is not installed, or its commands are not in PATH: apt install postgresql")
	}
	c := dist.Require(t)
	execute(t, c, schema)
	for _, tt := range []struct {
		level   pgx.TxIsoLevel
		promise workload.Isolation
		allows  string // an anomaly that serializability forbids
	}{
		{pgx.ReadCommitted, workload.ReadCommitted, "G-single"},     // read skew
		{pgx.RepeatableRead, workload.SnapshotIsolation, "G2-item"}, // write skew
		{pgx.Serializable, workload.Serializable, ""},
	} {
		t.Run(string(tt.level)+" is "+string(tt.promise), func(t *testing.T) {
			check(t, c, tt.level, tt.promise)
		})
		if tt.allows != "" {
			t.Run(string(tt.level)+" is not serializable", func(t *testing.T) {
				expect.Anomaly(t, tt.allows, 30, func(t testing.TB) { check(t, c, tt.level, workload.Serializable) })
			})
		}
	}
	t.Run("a bank needs repeatable read", func(t *testing.T) {
		checkBank(t, c, pgx.RepeatableRead)
		expect.Anomaly(t, "wrong total", 30, func(t testing.TB) { checkBank(t, c, pgx.ReadCommitted) })
	})
}

// Up to 12.3, SERIALIZABLE missed a conflict with the transaction that had inserted a row if another transaction
// had updated the row since: https://jepsen.io/analyses/postgresql-12.3.
//
//dist:nodes=1 program=postgres-12_3 timeout=1m
func TestSerializableIn12_3(t *testing.T) {
	if os.Getenv("POSTGRES_12_3") == "" {
		t.Skip("set POSTGRES_12_3 to the directory with the commands of PostgreSQL 12.3: see examples/bugs/README.md")
	}
	c := dist.Require(t)
	execute(t, c, schema)
	expect.Anomaly(t, "G2-item", 1 + 500_000 / *transactions, func(t testing.TB) { check(t, c, pgx.Serializable, workload.Serializable) })
}

func execute(t testing.TB, c *dist.Cluster, sql string) {
	t.Helper()
	conn, err := connect(t.Context(), c.Node(0))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), sql); err != nil {
		t.Fatal(err)
	}
}
