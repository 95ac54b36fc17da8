package mistakes

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// openOrder returns the order's idempotency key, which is $2 if the order is new.
	openOrder   = `INSERT INTO orders (id, key) VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET key = orders.key RETURNING key`
	recordOrder = `INSERT INTO orders VALUES ($1, $2) ON CONFLICT DO NOTHING`
	setPaid     = `UPDATE orders SET state = 'paid' WHERE id = $1`
	selectState = `SELECT state FROM orders WHERE id = $1`
)

func checkout(ctx context.Context, s *service, id string) error {
	return pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		var key string
		if err := tx.QueryRow(ctx, openOrder, id, rand.Text()).Scan(&key); err != nil {
			return err
		}
		if err := s.charge(ctx, id, key); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, setPaid, id)
		return err
	})
}

func checkoutFixed(ctx context.Context, s *service, id string) error {
	var key string
	if err := s.db.QueryRow(ctx, openOrder, id, rand.Text()).Scan(&key); err != nil {
		return err
	}
	return settle(ctx, s, id, key)
}

func settle(ctx context.Context, s *service, id, key string) error {
	if err := s.charge(ctx, id, key); err != nil {
		return err
	}
	return s.exec(ctx, setPaid, id)
}

func renew(ctx context.Context, s *service, id string) error {
	if err := chargeRenewal(ctx, s, id); err != nil {
		return s.exec(ctx, recordOrder, id, "declined")
	}
	return s.exec(ctx, recordOrder, id, "paid")
}

func renewFixed(ctx context.Context, s *service, id string) error {
	switch err := chargeRenewal(ctx, s, id); {
	case errors.Is(err, errDeclined):
		return s.exec(ctx, recordOrder, id, "declined")
	case err != nil:
		return err
	}
	return s.exec(ctx, recordOrder, id, "paid")
}

func chargeRenewal(ctx context.Context, s *service, id string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return s.charge(ctx, id, id)
}

func capture(ctx context.Context, s *service, id string) error {
	tag, err := s.db.Exec(ctx, recordOrder, id, "in progress")
	if err != nil {
		return err
	}
	if tag.RowsAffected() == 0 {
		return outcome(ctx, s, id)
	}
	if err := settle(ctx, s, id, id); err != nil {
		return errors.Join(err, s.exec(context.WithoutCancel(ctx), `DELETE FROM orders WHERE id = $1 AND state = 'in progress'`, id))
	}
	return nil
}

func captureFixed(ctx context.Context, s *service, id string) error {
	tag, err := s.db.Exec(ctx, `
		INSERT INTO orders (id, state, claimed_until) VALUES ($1, 'in progress', now() + $2::interval)
		ON CONFLICT (id) DO UPDATE SET claimed_until = excluded.claimed_until
		WHERE orders.state = 'in progress' AND orders.claimed_until < now()`, id, ttl)
	if err != nil {
		return err
	}
	if tag.RowsAffected() == 0 {
		return outcome(ctx, s, id)
	}
	return settle(ctx, s, id, id)
}

// outcome returns an error unless the order is paid.
func outcome(ctx context.Context, s *service, id string) error {
	var state string
	if err := s.db.QueryRow(ctx, selectState, id).Scan(&state); err != nil || state == "paid" {
		return err
	}
	return fmt.Errorf("the order is %s", state)
}

func chargedOnce(ctx context.Context, s *service, id string, _ []error) error {
	n, err := s.charges(ctx, id)
	if err != nil || n == 1 {
		return err
	}
	return fmt.Errorf("%d charges for one order", n)
}

func paidOnce(ctx context.Context, s *service, id string, calls []error) error {
	return errors.Join(chargedOnce(ctx, s, id, calls), outcome(ctx, s, id))
}

// booksAgree also accepts a declined order, if it was not charged.
func booksAgree(ctx context.Context, s *service, id string, calls []error) error {
	n, err := s.charges(ctx, id)
	if err != nil {
		return err
	}
	if n == 0 {
		return wantValue(ctx, s, selectState, id, "declined")
	}
	return paidOnce(ctx, s, id, calls)
}
