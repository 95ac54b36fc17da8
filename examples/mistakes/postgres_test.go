package mistakes

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

const (
	markProcessed = `INSERT INTO processed VALUES ($1) ON CONFLICT DO NOTHING`
	addCredit     = `INSERT INTO credits VALUES ($1)`
	countCredits  = `SELECT count(*) FROM credits WHERE id = $1`
	selectItems   = `SELECT cents FROM items WHERE id = $1`
	addInvoice    = `INSERT INTO invoices VALUES ($1, $2) ON CONFLICT DO NOTHING`
	selectPlan    = `SELECT plan FROM users WHERE id = $1`
)

func retry(f func() error) (err error) {
	for range 3 {
		if err = f(); err == nil {
			break
		}
	}
	return err
}

// tip adds a credit for each call: it does not promise to be idempotent.
func tip(ctx context.Context, s *service, id string) error {
	return retry(func() error { return s.exec(ctx, addCredit, id) })
}

func tipFixed(ctx context.Context, s *service, id string) error {
	token := rand.Text()
	return retry(func() error {
		return s.exec(ctx, `INSERT INTO credits VALUES ($1, $2) ON CONFLICT DO NOTHING`, id, token)
	})
}

func creditedPerCall(ctx context.Context, s *service, id string, calls []error) error {
	var credits, succeeded int
	if err := s.db.QueryRow(ctx, countCredits, id).Scan(&credits); err != nil {
		return err
	}
	for _, err := range calls {
		if err == nil {
			succeeded++
		}
	}
	if credits < succeeded || credits > len(calls) {
		return fmt.Errorf("%d credits for %d calls, of which %d succeeded", credits, len(calls), succeeded)
	}
	return nil
}

func grantBonus(ctx context.Context, s *service, id string) error {
	return pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		var n int
		if err := tx.QueryRow(ctx, countCredits, id).Scan(&n); err != nil || n > 0 {
			return err
		}
		_, err := tx.Exec(ctx, addCredit, id)
		return err
	})
}

func deposit(ctx context.Context, s *service, id string) error {
	tx, err := s.db.Begin(ctx)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			tx.Rollback(ctx)
			return
		}
		err = tx.Commit(ctx)
	}()
	err = markAndCredit(ctx, tx, id)
	return err
}

func refund(ctx context.Context, s *service, id string) error {
	return pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		if tag, err := tx.Exec(ctx, markProcessed, id); err != nil || tag.RowsAffected() == 0 {
			return err
		}
		return s.exec(ctx, addCredit, id)
	})
}

// creditOnce commits the credit together with a unique record of the request.
func creditOnce(ctx context.Context, s *service, id string) error {
	return pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error { return markAndCredit(ctx, tx, id) })
}

func markAndCredit(ctx context.Context, tx pgx.Tx, id string) error {
	if tag, err := tx.Exec(ctx, markProcessed, id); err != nil || tag.RowsAffected() == 0 {
		return err
	}
	_, err := tx.Exec(ctx, addCredit, id)
	return err
}

func creditedOnce(ctx context.Context, s *service, id string, _ []error) error {
	return wantValue(ctx, s, countCredits, id, 1)
}

func seedItems(ctx context.Context, s *service, id string) error {
	return s.exec(ctx, `INSERT INTO items SELECT $1, generate_series(1, 5), 100 ON CONFLICT DO NOTHING`, id)
}

func invoice(ctx context.Context, s *service, id string) error {
	rows, err := s.db.Query(ctx, selectItems, id)
	if err != nil {
		return err
	}
	defer rows.Close()
	var cents, total int
	for rows.Next() {
		if err := rows.Scan(&cents); err != nil {
			return err
		}
		total += cents
	}
	return s.exec(ctx, addInvoice, id, total)
}

func invoiceFixed(ctx context.Context, s *service, id string) error {
	rows, err := s.db.Query(ctx, selectItems, id)
	if err != nil {
		return err
	}
	var cents, total int
	if _, err := pgx.ForEachRow(rows, []any{&cents}, func() error { total += cents; return nil }); err != nil {
		return err
	}
	return s.exec(ctx, addInvoice, id, total)
}

func invoiced(ctx context.Context, s *service, id string, _ []error) error {
	return wantValue(ctx, s, `SELECT cents FROM invoices WHERE id = $1`, id, 500)
}

func seedPlan(ctx context.Context, s *service, id string) error {
	return s.exec(ctx, `INSERT INTO users VALUES ($1, 'pro') ON CONFLICT DO NOTHING`, id)
}

// signIn puts a new user on the free plan.
func signIn(ctx context.Context, s *service, id string) error {
	var plan string
	if err := s.db.QueryRow(ctx, selectPlan, id).Scan(&plan); err == nil {
		return nil
	}
	return s.exec(ctx, `INSERT INTO users VALUES ($1, 'free') ON CONFLICT (id) DO UPDATE SET plan = excluded.plan`, id)
}

func signInFixed(ctx context.Context, s *service, id string) error {
	var plan string
	if err := s.db.QueryRow(ctx, selectPlan, id).Scan(&plan); !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	return s.exec(ctx, `INSERT INTO users VALUES ($1, 'free') ON CONFLICT DO NOTHING`, id)
}

func planKept(ctx context.Context, s *service, id string, _ []error) error {
	return wantValue(ctx, s, selectPlan, id, "pro")
}
