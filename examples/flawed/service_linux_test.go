package flawed

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has the subjects that sweep a service, which redeems each voucher once.

func addVoucher(ctx context.Context, db *sql.DB, code string) error {
	if has(noFixture) {
		return nil
	}
	_, err := db.ExecContext(ctx, `INSERT INTO vouchers VALUES ($1, 0)`, code)
	return err
}

func redeem(ctx context.Context, db *sql.DB, code string) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	_, err = tx.ExecContext(ctx, `UPDATE vouchers SET uses = uses + 1 WHERE code = $1 AND uses = 0`, code)
	if err != nil && has(crash) {
		dereferenceNil()
	}
	return errors.Join(err, tx.Commit())
}

func usedOnce(ctx context.Context, db *sql.DB, code string, _ []error) error {
	var uses int
	if err := db.QueryRowContext(ctx, `SELECT coalesce(max(uses), 0) FROM vouchers WHERE code = $1`, code).Scan(&uses); err != nil {
		return err
	}
	if uses > 1 {
		return fmt.Errorf("the voucher was used %d times", uses)
	}
	return nil
}

func check() func(context.Context, *sql.DB, string, []error) error {
	if has(blind) {
		return func(context.Context, *sql.DB, string, []error) error { return nil }
	}
	return usedOnce
}

func shop(t *testing.T) explore.Service[*sql.DB] {
	subject(t)
	url := dist.Require(t).URL()
	admin, err := sql.Open("pgx", url)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	if _, err := admin.Exec(`CREATE TABLE vouchers (code text PRIMARY KEY, uses int)`); err != nil {
		t.Fatal(err)
	}
	return explore.InProcess(t, func(_ context.Context, via func(string) string) (*sql.DB, error) {
		if proxied := via(url); !has(noTraffic) {
			return sql.Open("pgx", proxied)
		}
		return sql.Open("pgx", url)
	}).Before(addVoucher)
}

//dist:nodes=1 program=postgres
func TestExchanges(t *testing.T) {
	if s := shop(t); !has(noFault) {
		s.Exchanges(t, redeem, check(), explore.Only("lost-reply", oneOf(dice(), "lost-request", "eof", "kill")))
	}
}

//dist:nodes=1 program=postgres
func TestInterleavings(t *testing.T) {
	if s := shop(t); !has(noFault) {
		s.Interleavings(t, redeem, redeem, check())
	}
}
