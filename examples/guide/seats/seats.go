// Package seats sells the seats of a show, and can sell the last one twice. docs/services.md finds that with explore.Interleavings.
package seats

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
)

//go:generate go tool distgen

// Schema creates the table.
const Schema = `CREATE TABLE shows (id text PRIMARY KEY, free int)`

var errSoldOut = errors.New("sold out")

func takeSeat(ctx context.Context, tx pgx.Tx, show string) error {
	var free int
	if err := tx.QueryRow(ctx, `SELECT free FROM shows WHERE id = $1`, show).Scan(&free); err != nil {
		return err
	}
	if free == 0 {
		return errSoldOut
	}
	_, err := tx.Exec(ctx, `UPDATE shows SET free = free - 1 WHERE id = $1`, show)
	return err
}

func takeSeatFixed(ctx context.Context, tx pgx.Tx, show string) error {
	var free int
	if err := tx.QueryRow(ctx, `SELECT free FROM shows WHERE id = $1 FOR UPDATE`, show).Scan(&free); err != nil {
		return err
	}
	if free == 0 {
		return errSoldOut
	}
	_, err := tx.Exec(ctx, `UPDATE shows SET free = free - 1 WHERE id = $1`, show)
	return err
}
