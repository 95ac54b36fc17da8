package mistakes

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// placeOrder leaves the charge to the relay.
func placeOrder(ctx context.Context, s *service, id string) error {
	return pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		if tag, err := tx.Exec(ctx, recordOrder, id, "placed"); err != nil || tag.RowsAffected() == 0 {
			return err
		}
		_, err := tx.Exec(ctx, addMessage, id)
		return err
	})
}

const (
	addMessage  = `INSERT INTO outbox VALUES ($1)`
	nextMessage = `(SELECT id FROM outbox WHERE due <= now() ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED)`
)

func relay(ctx context.Context, s *service) error {
	var id string
	err := s.db.QueryRow(ctx, `DELETE FROM outbox WHERE id = `+nextMessage+` RETURNING id`).Scan(&id)
	if err != nil {
		return ignoreNoRows(err)
	}
	if err := s.charge(ctx, id, id); err != nil {
		return errors.Join(err, s.exec(context.WithoutCancel(ctx), addMessage, id))
	}
	return nil
}

func relayFixed(ctx context.Context, s *service) error {
	var id string
	err := s.db.QueryRow(ctx, `UPDATE outbox SET due = now() + $1::interval WHERE id = `+nextMessage+` RETURNING id`, ttl).Scan(&id)
	if err != nil {
		return ignoreNoRows(err)
	}
	if err := s.charge(ctx, id, id); err != nil {
		return err
	}
	return s.exec(ctx, `DELETE FROM outbox WHERE id = $1`, id)
}

func ignoreNoRows(err error) error {
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	return err
}

func awaitCharge(ctx context.Context, s *service, id string) error {
	for start := time.Now(); time.Since(start) < timeout; time.Sleep(10 * time.Millisecond) {
		if n, err := s.charges(ctx, id); err != nil || n > 0 {
			return err
		}
	}
	return errors.New("the order has not been charged")
}
